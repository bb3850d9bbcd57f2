/** A temporary copy of a client package, in which one file at a time is mutated and tested. */
import { Deferred, Duration, Effect } from "effect"
import { cpSync, readFileSync, writeFileSync } from "node:fs"
import { basename } from "node:path"
import { type Command, outputOf, start } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import { type Outcome, timeoutMillisFor } from "./Area.ts"

/** Omits caches, which could hide a mutation. */
export const copyOf = Effect.fnUntraced(function*(source: string) {
  const directory = yield* tempDir
  cpSync(source, directory, { recursive: true, filter: (path) => !/^(\.|__pycache__)/.test(basename(path)) })
  return directory
})

/** Replaces the text from `from` to `to` while `test` runs. */
export const withReplacement = <A, E>(
  path: string,
  { from, replacement, to }: { readonly from: number; readonly to: number; readonly replacement: string },
  test: Effect.Effect<A, E>
) =>
  Effect.suspend(() => {
    const original = readFileSync(path, "utf8")
    writeFileSync(path, original.slice(0, from) + replacement + original.slice(to))
    return Effect.ensuring(test, Effect.sync(() => writeFileSync(path, original)))
  })

/** Checks that the unmutated tests pass. Returns a test run that ends at the first line that reports a failure. */
export const prepareTests = Effect.fnUntraced(function*(cwd: string, command: Command, failure: RegExp) {
  const [duration] = yield* Effect.timed(outputOf(command, { cwd }))
  const timeoutMillis = timeoutMillisFor(Duration.toMillis(duration))
  return Effect.scoped(Effect.gen(function*() {
    const failed = yield* Deferred.make<Outcome>()
    const onLine = (line: string) => failure.test(line) && Deferred.doneUnsafe(failed, Effect.succeed("detected"))
    const { ended } = yield* start(command, { cwd, detached: true, onLine, timeoutMillis })
    const exited = Effect.map(ended, ({ code }): Outcome => code === 0 ? "survived" : "detected")
    return yield* Effect.race(exited, Deferred.await(failed))
  }))
})
