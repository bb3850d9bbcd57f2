/**
 * Ways to corrupt a closed log: edited rows, flipped bits, and truncated or deleted files.
 */
import { hash } from "node:crypto"
import { cpSync, readdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { DatabaseSync, type SQLInputValue } from "node:sqlite"

export const logFile = (dataDir: string): string => join(dataDir, "log.sqlite")

/** Edits rows with SQL, so that SQLite's own integrity check finds no corruption. */
export const edit = (sql: string, ...values: ReadonlyArray<SQLInputValue>) => (dataDir: string): void => {
  const database = new DatabaseSync(logFile(dataDir))
  const { changes } = database.prepare(sql).run(...values)
  database.close()
  if (changes === 0 && !sql.startsWith("PRAGMA") && !sql.startsWith("DROP")) throw new Error(`nothing changed: ${sql}`)
}

export const flip = (path: string, at: number, mask = 1): void => {
  const bytes = readFileSync(path)
  const byte = bytes[at]
  if (byte === undefined) throw new Error(`${path} has no byte ${at}`)
  bytes[at] = byte ^ mask
  writeFileSync(path, bytes)
}

/** Changes the column name in a CHECK clause of the schema. */
export const flipCheckClause = (dataDir: string): void =>
  flip(logFile(dataDir), readFileSync(logFile(dataDir)).indexOf("id = 1)"))

export const cut = (path: string, part: number): void =>
  truncateSync(path, Math.floor(readFileSync(path).length * part))

/** Copies a directory that is in use, as a crash would leave it. */
export const copyFiles = (from: string, to: string): void => {
  for (const name of readdirSync(from)) {
    if (name !== "LOCK") cpSync(join(from, name), join(to, name), { recursive: true })
  }
}

/** The names and hashes of the log's files. An empty file is equivalent to a missing one. */
export const logFilesIn = (dataDir: string): ReadonlyArray<string> =>
  readdirSync(dataDir).filter((name) => name.startsWith("log")).toSorted().flatMap((name) => {
    const bytes = readFileSync(join(dataDir, name))
    return bytes.length === 0 ? [] : [`${name} ${hash("sha1", bytes)}`]
  })
