/**
 * The file in `HOLDFAST_BEAT`, which a command touches to report progress. It is polled, because not every file system
 * supports change notifications.
 */
import { Clock, Effect, Schedule } from "effect"
import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

export interface ProgressFile {
  readonly path: string
  /** Whether the progress timeout has elapsed since the command last touched the file. */
  readonly isTimedOut: Effect.Effect<boolean>
}

/** Creates the progress file, and runs `beat` whenever the command touches it. Closing the scope deletes the file. */
export const make = Effect.fnUntraced(function*(progressMillis: number, beat: Effect.Effect<void>) {
  const folder = yield* Effect.acquireRelease(
    Effect.sync(() => mkdtempSync(join(tmpdir(), "holdfast-"))),
    (folder) => Effect.sync(() => rmSync(folder, { recursive: true, force: true }))
  )
  const path = join(folder, "beat")
  writeFileSync(path, "")
  const { monotonicTimeNanosUnsafe } = yield* Clock.Clock
  const now = () => Number(monotonicTimeNanosUnsafe()) / 1e6
  let touched = touchedAt(path)
  let beatAt = now()
  const poll = Effect.suspend(() => {
    const last = touchedAt(path)
    if (last === touched) return Effect.void
    touched = last
    beatAt = now()
    return beat
  })
  yield* Effect.forkScoped(Effect.repeat(poll, Schedule.spaced(Math.min(pollMillisMax, progressMillis / 10))))
  return {
    path,
    isTimedOut: Effect.sync(() => now() - beatAt >= progressMillis)
  } satisfies ProgressFile as ProgressFile
})

const pollMillisMax = 1_000

/** Returns the file's modification time, or 0 if it is missing. The command may delete and recreate the file. */
const touchedAt = (path: string): number => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0
