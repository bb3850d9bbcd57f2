/**
 * Syncs a file or a directory by its path. The log thread uses this module, so it must not import Effect.
 */
import { closeSync, fstatSync, fsyncSync, openSync } from "node:fs"
import { isUnsyncable } from "../../config/FileErrors.ts"

/** Returns false if the file system cannot sync directories. */
export const syncPath = (path: string): boolean => {
  const file = openSync(path, "r")
  try {
    fsyncSync(file)
    return true
  } catch (thrown) {
    if (isUnsyncable(thrown) && fstatSync(file).isDirectory()) return false
    throw thrown
  } finally {
    closeSync(file)
  }
}
