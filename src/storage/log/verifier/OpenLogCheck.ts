/**
 * Verifies the structure and the rows of a log that this process has open, in one read transaction.
 */
import { existsSync } from "node:fs"
import { LogStoreError } from "../../LogStore.ts"
import { classify } from "../LogErrors.ts"
import * as Recovery from "../Recovery.ts"
import { openReadOnly, pathIn, walPathIn } from "../SqliteConnection.ts"
import { checkStructure } from "../SqliteLogFile.ts"
import type { Expected } from "./Verifier.ts"

/** Describes the first corruption, or returns null. Throws if the check cannot run. */
export const findCorruption = (expected: Expected): string | null => {
  const missing = [pathIn(expected.dataDir), walPathIn(expected.dataDir)].find((path) => !existsSync(path))
  if (missing !== undefined) return `${missing} is missing`
  try {
    const sequence = lastSequence(expected)
    return sequence < expected.sequence
      ? `it ends with write ${sequence}, but write ${expected.sequence} was acknowledged`
      : null
  } catch (thrown) {
    // This release wrote every row, so a row of another node or release is corrupt too.
    if (thrown instanceof LogStoreError) return thrown.detail ?? thrown.message
    const classified = classify(thrown)
    const isUnreadable = failedReadCodes.has((thrown as { readonly errcode?: number }).errcode ?? 0)
    if (classified !== undefined && (classified.reason === "corrupt" || isUnreadable)) return classified.detail
    throw thrown
  }
}

/** SQLITE_IOERR_READ and SQLITE_IOERR_CORRUPTFS. Other I/O errors say nothing about the data. */
const failedReadCodes = new Set([266, 8458])

const lastSequence = ({ dataDir, nodeId }: Expected): number => {
  const database = openReadOnly(dataDir)
  try {
    database.exec("BEGIN")
    checkStructure(database, dataDir)
    Recovery.readStore(database, dataDir, nodeId)
    return Recovery.scan(database, dataDir, () => {}).sequence
  } finally {
    database.close()
  }
}
