/** Runs each of Stryker's mutants against the tests that reach it, starting with the fastest file. */
import { Effect, Exit, Number, Scope } from "effect"
import { globSync, writeFileSync } from "node:fs"
import { join, relative } from "node:path"
import { CommandFailed, defaultTimeoutMillis, start, untilPrints } from "../../../support/Process.ts"
import { tempDir } from "../../../support/TempDir.ts"
import { type Mutant, type Outcome, timeoutMillisFor } from "../Area.ts"
import { instrument } from "./Instrumenter.ts"
import type { Request, Result } from "./Runner.ts"

const root = join(import.meta.dirname, "../../../..")

/** `timeoutMillis` ends a process that is blocked, and therefore cannot time out its test. */
type TimedRequest = Request & { readonly timeoutMillis: number }

/** The result of a test file without a mutant. */
type Baseline = Result & Pick<Request, "file">

/** Takes glob patterns without file extensions, relative to `src/` and `test/`. */
export const mutantsOf = Effect.fnUntraced(function*(files: ReadonlyArray<string>, tests: ReadonlyArray<string>) {
  const { mutants, sources } = yield* instrument(files.flatMap((pattern) => pathsOf(`src/${pattern}.ts`)))
  const runner = yield* makeRunner(sources)
  const baselines = yield* Effect.forEach(
    tests.flatMap((pattern) => pathsOf(`test/${pattern}.test.ts`)),
    (file) => Effect.map(runUnmutated(runner.run, { file }), (result) => ({ ...result, file }))
  )
  const isReached = (file: string) => mutants.some(({ id, path }) => path === file && requestsFor(id, baselines)[0])
  const unreached = Object.keys(sources).find((file) => !isReached(file))
  if (unreached !== undefined) return yield* new CommandFailed({ message: `no test reaches a mutant of ${unreached}` })
  return mutants.map(({ change, id, line, path }): Mutant => ({
    file: relative(root, path),
    line,
    change,
    test: Effect.suspend(() => test(runner, requestsFor(id, baselines)))
  }))
})

const pathsOf = (pattern: string): ReadonlyArray<string> => {
  const paths = globSync(pattern, { cwd: root }).toSorted().map((path) => join(root, path))
  if (paths.length === 0) throw new Error(`no file matches ${pattern}`)
  return paths
}

const requestsFor = (id: string, baselines: ReadonlyArray<Baseline>) => {
  const isStatic = baselines.some(({ staticHits }) => id in staticHits)
  return baselines.flatMap(({ file, tests }) => {
    const reaching = tests.filter(({ hits }) => isStatic || id in hits)
    const durations = reaching.map(({ millis }) => millis)
    const hitLimit = 10_000 + 100 * Number.sumAll(reaching.map(({ hits }) => hits[id] ?? 0))
    return reaching.length === 0 ? [] : {
      file,
      testIds: reaching.map((one) => one.id),
      testTimeout: Math.ceil(3_000 + 10 * Math.max(...durations)),
      timeoutMillis: timeoutMillisFor(Number.sumAll(durations)),
      mutant: { id, isStatic, hitLimit },
      millis: Number.sumAll(durations)
    }
  }).toSorted((one, other) => one.millis - other.millis)
}

const test = Effect.fnUntraced(function*(
  { run, stop }: Effect.Success<ReturnType<typeof makeRunner>>,
  requests: ReadonlyArray<Required<TimedRequest>>
): Effect.fn.Return<Outcome, CommandFailed> {
  for (const request of requests) {
    const result = yield* run(request)
    if (passed(result)) continue
    // An earlier mutant may have corrupted the process, so the same tests must pass without a mutant.
    const testIds = request.testIds.slice(0, result?.tests.length || undefined)
    if (result === null || !passed(yield* run({ ...request, testIds, mutant: undefined }))) {
      yield* Effect.andThen(stop, runUnmutated(run, { file: request.file, testIds }))
    } else if (!result.failures.some((failure) => failure.includes("timed out in"))) return "detected"
    // A timeout or a crash counts only if it repeats.
    if (!passed(yield* run(request))) return "detected"
  }
  return "survived"
})

const passed = (result: Result | null): boolean => result?.failures.length === 0 && result.tests.length > 0

const runUnmutated = Effect.fnUntraced(function*(
  run: (request: TimedRequest) => Effect.Effect<Result | null>,
  selection: Pick<Request, "file" | "testIds">
) {
  const result = yield* run({ ...selection, testTimeout: 120_000, timeoutMillis: defaultTimeoutMillis })
  if (result !== null && passed(result)) return result
  const reason = result?.failures.join("\n") || "no test has completed"
  return yield* new CommandFailed({ message: `${selection.file} fails without a mutant: ${reason}` })
})

/** Starts the runner's process on demand. `run` returns null if the process has crashed or timed out. */
const makeRunner = Effect.fnUntraced(function*(sources: Readonly<Record<string, string>>) {
  const sourcesFile = join(yield* tempDir, "sources.json")
  writeFileSync(sourcesFile, JSON.stringify(sources))
  const parent = yield* Effect.scope
  const launch = Effect.gen(function*() {
    const scope = yield* Scope.fork(parent)
    const command = [process.execPath, join(import.meta.dirname, "main.ts"), sourcesFile]
    const child = yield* Scope.provide(start(command, { cwd: root }), scope)
    const [, url] = yield* Effect.orDie(untilPrints(child, /listening on (\S+)\n/, defaultTimeoutMillis))
    return { scope, url: url! }
  })
  let running: Effect.Success<typeof launch> | null = null
  const stop = Effect.gen(function*() {
    if (running !== null) yield* Scope.close(running.scope, Exit.void)
    running = null
  })
  const run = Effect.fnUntraced(function*({ timeoutMillis, ...request }: TimedRequest) {
    const { url } = running ??= yield* launch
    const options = { method: "POST", body: JSON.stringify(request), signal: AbortSignal.timeout(timeoutMillis) }
    const result = Effect.tryPromise(async () => await (await fetch(url, options)).json() as Result)
    return yield* result.pipe(Effect.catch(() => Effect.as(stop, null)))
  })
  return { run, stop }
})
