/**
 * The watermark: a small file next to the log that holds the sequence number of the last durable write. It is used to
 * detect a log that has lost its tail.
 *
 * SQLite can silently lose acknowledged writes in two ways. It ignores everything after the first bad frame in the
 * write-ahead log, assuming a torn write. It also treats a missing write-ahead log as empty.
 *
 * The watermark is never synced. After a machine crash it may be outdated or unreadable, which only weakens the check.
 * It is never ahead of the durable log.
 */
import { closeSync, constants, existsSync, openSync, readFileSync, writeSync } from "node:fs"
import { join } from "node:path"
import { crc32 } from "node:zlib"
import type { StoreId } from "../../raft/Membership.ts"

export const pathIn = (dataDir: string): string => join(dataDir, "log.watermark")

/** The size of the watermark record. It is smaller than a disk sector, so that it is written atomically. */
const recordBytes = 256

const checksumOf = (text: string): string => crc32(text).toString(16).padStart(8, "0")

/** The sequence number of the last write known to be durable in this store, or 0. */
export const read = (dataDir: string, storeId: StoreId): number => {
  const path = pathIn(dataDir)
  const [checksum, sequence, owner] = existsSync(path) ? readFileSync(path, "latin1").trimEnd().split(" ") : []
  const isValid = owner === storeId && checksum === checksumOf(`${Number(sequence)} ${owner}`)
  return isValid ? Number(sequence) : 0
}

export interface Watermark {
  /** Records the sequence number of a write that is durable. */
  readonly record: (sequence: number) => void
  readonly close: () => void
}

export const open = (dataDir: string, storeId: StoreId): Watermark => {
  const file = openSync(pathIn(dataDir), constants.O_RDWR | constants.O_CREAT, 0o600)
  // The numbers only grow, so each record fully overwrites the previous one.
  const line = Buffer.from("\n".padStart(recordBytes), "latin1")
  return {
    record: (sequence) => {
      const text = `${sequence} ${storeId}`
      line.write(`${checksumOf(text)} ${text}`, "latin1")
      try {
        writeSync(file, line, 0, recordBytes, 0)
      } catch {
        // The old record remains, which is outdated but not wrong.
      }
    },
    close: () => closeSync(file)
  }
}
