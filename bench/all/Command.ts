/**
 * `npm run bench -- all` runs the benchmarks behind `docs/performance.md`, one after another, and writes their figures
 * to `figures.json` and into that page. It fails if a target is missed, unless `AcceptedMisses.ts` lists the miss. A
 * part that cannot finish keeps its previous figures.
 */
import { Cause, Console, Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { execFileSync, spawnSync } from "node:child_process"
import { join } from "node:path"
import { isDeepStrictEqual } from "node:util"
import { version } from "../../src/config/ReleaseVersion.ts"
import * as Flags from "../lib/Flags.ts"
import * as Machine from "../lib/Machine.ts"
import * as Page from "../report/Page.ts"
import { launcherOf } from "../standing/Systems.ts"
import { classify } from "./AcceptedMisses.ts"
import * as Figures from "./Figures.ts"
import { type Measurement, measurements } from "./Parts.ts"

const flags = {
  parts: Flags.selection("part", Figures.parts),
  runs: Flags.runs(Figures.runsMin),
  add: Flag.Boolean("add").pipe(
    Flag.withDescription("Keep the stored runs of a fleet or the backlog, if the product and the machine are the same"),
    Flag.withDefault(false)
  )
}

interface Options {
  readonly runs: number
  readonly add: boolean
}

const isComparable = ({ commit, machine }: Figures.Taken<unknown>): boolean =>
  isDeepStrictEqual(machine, Machine.machine()) &&
  spawnSync("git", ["diff", "--quiet", commit, "--", "src", "clients", ":!*.md"]).status === 0

/** Returns the missed targets. */
const take = Effect.fnUntraced(function*<P extends Figures.Part>(part: P, { add, runs }: Options) {
  const { combine, measure, repeats, seconds }: Measurement<Figures.Results[P]> = measurements[part]
  const stored = add && combine ? Figures.read()[part] as Figures.Taken<Figures.Results[P]> | undefined : undefined
  if (stored !== undefined && !isComparable(stored)) {
    return yield* Effect.die(new Error("the stored runs are of another product or machine: omit --add"))
  }
  const commit = execFileSync("git", ["rev-parse", "--short=10", "HEAD"], { encoding: "utf8" }).trim()
  const [before, since, stealPercent] = [Machine.load(), performance.now(), Machine.measureSteal()]
  yield* Console.error(`\n${part}`)
  const measured = yield* Effect.scoped(measure(runs))
  const allRuns = (stored?.runs ?? 0) + runs
  const { accepted, misses } = classify(part, [...stored?.misses ?? [], ...measured.misses])
  yield* Console.error(`${part} took ${((performance.now() - since) / 1000).toFixed(0)} s`)
  const taken: Figures.Taken<Figures.Results[P]> = {
    command: `${Figures.commandOf(part)}${repeats ? ` --runs ${allRuns}` : ""}`,
    machine: Machine.machine(),
    load: { before, after: Machine.load() },
    stealPercent: stealPercent(),
    at: new Date().toISOString(),
    release: version,
    commit,
    seconds,
    runs: repeats && allRuns,
    misses,
    acceptedMisses: { ...stored?.acceptedMisses, ...accepted },
    results: stored && combine ? combine(stored.results, measured.results) : measured.results
  }
  // Save after each part, so that a later failure does not lose it.
  Figures.write({ ...Figures.read(), [part]: taken })
  execFileSync(process.execPath, ["scripts/format/main.ts", "bench/all/figures.json"])
  Page.write(Figures.read())
  for (const [miss, why] of Object.entries(accepted)) yield* Console.error(`Accepted in ${part}: ${miss}. ${why}`)
  const lines = misses.map((miss) => `Missed in ${part}: ${miss}`)
  for (const line of lines) yield* Console.error(line)
  return lines
})

const takeAll = Effect.fnUntraced(function*(parts: ReadonlyArray<Figures.Part>, options: Options) {
  const failed = (part: Figures.Part) => (cause: Cause.Cause<unknown>) =>
    Effect.as(Console.error(Cause.pretty(cause)), [`${part} did not finish`])
  const problems = (yield* Effect.forEach(parts, (part) => Effect.catchCause(take(part, options), failed(part)))).flat()
  yield* Console.log(problems.length === 0 ? "No target was missed without an accepted reason." : problems.join("\n"))
  if (problems.length > 0) process.exitCode = 1
})

/** The harness reads this variable when it is loaded. Without it, nodes run the sources, which takes more memory. */
const builtProgram = "HOLDFAST_TEST_PROGRAM"

const rerunWithBuiltNodes = Effect.map(launcherOf("current"), (launcher) => {
  const env = { ...process.env, [builtProgram]: join(launcher, "../..") }
  process.exitCode = spawnSync(process.execPath, process.argv.slice(1), { env, stdio: "inherit" }).status ?? 1
}).pipe(Effect.scoped)

export const all = Command.make(
  "all",
  flags,
  ({ parts, ...options }) => builtProgram in process.env ? takeAll(parts, options) : rerunWithBuiltNodes
).pipe(Command.withDescription("Measure the published figures, check their targets, and regenerate the tables"))

export const report = Command.make("report", {}, () => Effect.sync(() => Page.write(Figures.read()))).pipe(
  Command.withDescription("Regenerate the tables from the stored figures")
)
