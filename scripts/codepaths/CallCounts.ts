/**
 * Collects V8's call counts for the functions of `src/` in a set of processes.
 */
import { Effect } from "effect"
import { readdirSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { tempDir } from "../../test/e2e/harness/TestCluster.ts"
import { until } from "../../test/e2e/harness/Until.ts"

/** Call counts by file and by the start offset of the function. */
export type Calls = ReadonlyMap<string, ReadonlyMap<number, number>>

/** The number of functions on a request's code path, by file. */
export type CodePath = ReadonlyMap<string, number>

interface Report {
  readonly result: ReadonlyArray<{
    readonly url: string
    readonly functions: ReadonlyArray<{
      readonly ranges: ReadonlyArray<{ readonly startOffset: number; readonly count: number }>
    }>
  }>
}

export interface Counter {
  /** The environment that enables counting in a process. */
  readonly env: Readonly<Record<string, string>>
  /** Returns the calls in the given processes since the previous query. */
  readonly take: (pids: ReadonlyArray<number>) => Effect.Effect<Calls>
  /** The calls in an exited process since the previous query. */
  readonly takeExited: (pid: number) => Calls
}

const preload = new URL("preload/main.ts", import.meta.url).href
const source = pathToFileURL(join(import.meta.dirname, "../../src/")).href

export const makeCounter = Effect.map(tempDir, (directory): Counter => {
  const reportsOf = (pid: number) => readdirSync(directory).filter((name) => name.startsWith(`coverage-${pid}-`))
  const read = (pid: number): Calls | null => {
    const [name] = reportsOf(pid)
    if (name === undefined) return null
    const path = join(directory, name)
    const calls = callsIn(JSON.parse(readFileSync(path, "utf8")))
    rmSync(path)
    return calls
  }
  const takeOne = (pid: number) =>
    Effect.andThen(
      Effect.sync(() => {
        // A node re-executes itself at startup under the same process ID, which leaves a stale report.
        for (const name of reportsOf(pid)) rmSync(join(directory, name))
        process.kill(pid, "SIGUSR2")
      }),
      // A partially written report is invalid JSON, so parsing is retried.
      Effect.orDie(until("a V8 coverage report", Effect.try(() => read(pid))))
    )
  return {
    env: { NODE_V8_COVERAGE: directory, NODE_OPTIONS: `--import=${preload}`, NODE_DISABLE_COMPILE_CACHE: "1" },
    take: (pids) => Effect.map(Effect.forEach(pids, takeOne, { concurrency: "unbounded" }), sum),
    takeExited: (pid) => read(pid) ?? new Map()
  }
})

const callsIn = ({ result }: Report): Calls =>
  new Map(
    result.filter(({ url }) => url.startsWith(source)).map(({ functions, url }) => [
      url.slice(source.length),
      new Map(functions.map(({ ranges: [whole] }) => [whole?.startOffset ?? 0, whole?.count ?? 0]))
    ])
  )

const sum = (all: ReadonlyArray<Calls>): Calls => {
  const total = new Map<string, Map<number, number>>()
  for (const [file, functions] of all.flatMap((calls) => [...calls])) {
    const before = total.get(file) ?? new Map<number, number>()
    for (const [place, count] of functions) before.set(place, count + (before.get(place) ?? 0))
    total.set(file, before)
  }
  return total
}

/** The offset of a pseudo-function. V8 counts loading a file as a call of a function at offset 0. */
const loading = 0

/**
 * The functions called at least `atLeast` times, and clearly more often than in an idle interval of the same length.
 * That excludes timers, which may fire often while a slow machine responds.
 */
export const codePathOf = (calls: Calls, atLeast = 1, idle: Calls = new Map()): CodePath => {
  const isOnPath = (file: string, place: number, count: number) =>
    place !== loading && count >= atLeast && count > 1.3 * (idle.get(file)?.get(place) ?? 0)
  return new Map(
    [...calls].flatMap(([file, functions]) => {
      const called = [...functions].filter(([place, count]) => isOnPath(file, place, count)).length
      return called === 0 ? [] : [[file, called] as const]
    })
  )
}
