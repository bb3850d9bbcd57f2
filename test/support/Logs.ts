/**
 * Saves the logs of nodes and servers when a test fails, to `holdfast-logs` in the temporary directory. The end of each
 * log is also printed, because a CI machine may not outlive the run.
 */
import { Effect, Exit } from "effect"
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

interface Log {
  readonly name: string
  readonly read: () => string
}

const printedCharactersMax = 1_500

const open = new Set<Log>()

const save = ({ name, read }: Log): void => {
  const text = read()
  if (text === "") return
  const parent = join(tmpdir(), "holdfast-logs")
  mkdirSync(parent, { recursive: true })
  const file = join(mkdtempSync(join(parent, `${name}-`)), "output.log")
  writeFileSync(file, text)
  console.error(`The log of ${name} is in ${file} and ends with:\n${text.slice(-printedCharactersMax)}`)
}

/** Saves a log if the scope closes with a failure or an interruption, such as a test's timeout. */
export const keepOnFailure = (name: string, read: () => string) => {
  const log = { name, read }
  return Effect.acquireRelease(Effect.sync(() => void open.add(log)), (_, exit) =>
    Effect.sync(() => {
      open.delete(log)
      if (Exit.isFailure(exit)) save(log)
    }))
}

/** Saves the logs of all open scopes. */
export const saveOpenLogs = (): void => open.forEach(save)
