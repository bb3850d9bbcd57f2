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
import { closeSync, openSync, readFileSync, writeSync } from "node:fs"
import { join } from "node:path"
import { crc32 } from "node:zlib"
import type { StoreId } from "../../raft/Membership.ts"

export const pathIn = (dataDir: string): string => join(dataDir, "log.watermark")

/** The size of the watermark record. It is smaller than a disk sector, so that it is written atomically. */
const recordBytes = 256

const checksumOf = (text: string): string => crc32(text).toString(16).padStart(8, "0")

/** The sequence number of the last write known to be durable in this store, or 0. */
export const read = (dataDir: string, storeId: StoreId): number => {
  const [checksum, sequence, owner] = readOrCreate(pathIn(dataDir)).split(" ")
  const isValid = owner === storeId && checksum === checksumOf(`${Number(sequence)} ${owner}`)
  return isValid ? Number(sequence) : 0
}

const readOrCreate = (path: string): string => {
  const file = openSync(path, "a+", 0o600)
  try {
    return readFileSync(file, "latin1").trimEnd()
  } finally {
    closeSync(file)
  }
}

export interface Watermark {
  /** Records a write's sequence number. The file is updated in a microtask, so that acknowledgments are not delayed. */
  readonly record: (sequence: number) => void
  /** Writes any pending sequence number and closes the file. */
  readonly close: () => void
}

export const open = (dataDir: string, storeId: StoreId): Watermark => {
  const file = openSync(pathIn(dataDir), "r+")
  // The numbers only grow, so each record fully overwrites the previous one.
  const line = Buffer.from("\n".padStart(recordBytes), "latin1")
  let unwritten: number | null = null
  const write = (): void => {
    if (unwritten === null) return
    const text = `${unwritten} ${storeId}`
    line.write(`${checksumOf(text)} ${text}`, "latin1")
    unwritten = null
    try {
      writeSync(file, line, 0, recordBytes, 0)
    } catch {
      // The old record remains, which is outdated but not wrong.
    }
  }
  return {
    record: (sequence) => {
      // A promise is cheaper than `queueMicrotask`, which creates an async resource.
      if (unwritten === null) void Promise.resolve().then(write)
      unwritten = sequence
    },
    close: () => {
      write()
      closeSync(file)
    }
  }
}
