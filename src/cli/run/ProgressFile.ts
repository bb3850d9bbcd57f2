/**
 * The file with which a command shows that its work makes progress: each `touch` of it is a beat. The file is checked
 * now and then, because not every file system reports changes.
 */
import { Clock, Effect, Schedule } from "effect"
import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

export interface BeatFile {
  readonly path: string
  /** Whether the last beat is too long ago. */
  readonly isSilent: Effect.Effect<boolean>
}

/** Runs `beat` whenever the file was touched. The file is deleted with the scope. */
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
  const look = Effect.suspend(() => {
    const last = touchedAt(path)
    if (last === touched) return Effect.void
    touched = last
    beatAt = now()
    return beat
  })
  yield* Effect.forkScoped(Effect.repeat(look, Schedule.spaced(Math.min(lookMillisMax, progressMillis / 10))))
  return { path, isSilent: Effect.sync(() => now() - beatAt >= progressMillis) } satisfies BeatFile as BeatFile
})

const lookMillisMax = 1_000

/** The command may delete the file, and touch it again. */
const touchedAt = (path: string): number => statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0
