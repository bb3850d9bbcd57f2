/**
 * A note beside the log with the number of the last stored write. With it a log notices that it has lost its end.
 *
 * SQLite takes the first bad frame of its write-ahead log for the end of an unfinished write, and ignores everything
 * after it; a missing file counts as empty. Both may have been acknowledged writes. The note is never synced. After a
 * crash of the machine it may be outdated or unreadable, and then proves nothing, but it is never ahead of what was
 * on disk when it was written.
 */
import { closeSync, openSync, readFileSync, writeSync } from "node:fs"
import { join } from "node:path"
import { crc32 } from "../../data/Checksum.ts"
import type { StoreId } from "../../raft/Membership.ts"

export const pathIn = (dataDir: string): string => join(dataDir, "log.watermark")

/** Shorter than a sector, which is written completely or not at all. */
const recordBytes = 256

const checksumOf = (text: Buffer): string => crc32(text).toString(16).padStart(8, "0")

/** The number of the last write that this store is known to have stored, or 0. */
export const read = (dataDir: string, storeId: StoreId): number => {
  const [checksum, sequence, owner] = readOrCreate(pathIn(dataDir)).split(" ")
  const isValid = owner === storeId && checksum === checksumOf(Buffer.from(`${Number(sequence)} ${owner}`, "latin1"))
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
  /** Writes the number once the present turn of the event loop is over, so that no acknowledgement waits for it. */
  readonly record: (sequence: number) => void
  /** Writes what is still to be written. */
  readonly close: () => void
}

export const open = (dataDir: string, storeId: StoreId): Watermark => {
  const file = openSync(pathIn(dataDir), "r+")
  // The numbers grow, so a note covers the one before it.
  const line = Buffer.from("\n".padStart(recordBytes), "latin1")
  let unwritten: number | null = null
  const write = (): void => {
    if (unwritten === null) return
    const length = line.write(`${unwritten} ${storeId}`, textAt, "latin1")
    line.write(checksumOf(line.subarray(textAt, textAt + length)), "latin1")
    unwritten = null
    try {
      writeSync(file, line, 0, recordBytes, 0)
    } catch {
      // The old note stays, which is outdated but not wrong.
    }
  }
  return {
    record: (sequence) => {
      if (unwritten === null) queueMicrotask(write)
      unwritten = sequence
    },
    close: () => {
      write()
      closeSync(file)
    }
  }
}

/** After the checksum and a space. */
const textAt = 9
