/**
 * `npm run bench -- all` runs the benchmarks behind `docs/performance.md`, one after another, and writes their figures
 * to `figures.json` and into that page. It fails if a target is missed. A part that cannot finish keeps its previous
 * figures.
 */
import { Cause, Console, Effect } from "effect"
import { Command } from "effect/cli"
import { execFileSync, spawnSync } from "node:child_process"
import { join } from "node:path"
import * as Flags from "../lib/Flags.ts"
import * as Machine from "../lib/Machine.ts"
import * as Page from "../report/Page.ts"
import { launcherOf } from "../standing/Systems.ts"
import * as Figures from "./Figures.ts"
import { type Measurement, measurements } from "./Parts.ts"

const flags = { parts: Flags.selection("part", Figures.parts), runs: Flags.runs(3) }

/** Returns the missed targets. */
const take = Effect.fnUntraced(function*<P extends Figures.Part>(part: P, runs: number) {
  const { measure, repeats, seconds }: Measurement<Figures.Results[P]> = measurements[part]
  const commit = execFileSync("git", ["rev-parse", "--short=10", "HEAD"], { encoding: "utf8" }).trim()
  const [before, since] = [Machine.load(), performance.now()]
  yield* Console.error(`\n${part}`)
  const { misses, results } = yield* Effect.scoped(measure(runs))
  yield* Console.error(`${part} took ${((performance.now() - since) / 1000).toFixed(0)} s`)
  const taken: Figures.Taken<Figures.Results[P]> = {
    command: `${Figures.commandOf(part)}${repeats ? ` --runs ${runs}` : ""}`,
    machine: Machine.machine(),
    load: { before, after: Machine.load() },
    at: new Date().toISOString(),
    commit,
    seconds,
    results
  }
  // Save after each part, so that a later failure does not lose it.
  Figures.write({ ...Figures.read(), [part]: taken })
  execFileSync(process.execPath, ["scripts/format/main.ts", "bench/all/figures.json"])
  Page.write(Figures.read())
  const lines = misses.map((miss) => `Missed in ${part}: ${miss}`)
  for (const line of lines) yield* Console.error(line)
  return lines
})

const takeAll = Effect.fnUntraced(function*(parts: ReadonlyArray<Figures.Part>, runs: number) {
  const failed = (part: Figures.Part) => (cause: Cause.Cause<unknown>) =>
    Effect.as(Console.error(Cause.pretty(cause)), [`${part} did not finish`])
  const problems = (yield* Effect.forEach(parts, (part) => Effect.catchCause(take(part, runs), failed(part)))).flat()
  yield* Console.log(problems.length === 0 ? "No target was missed." : problems.join("\n"))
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
  ({ parts, runs }) => builtProgram in process.env ? takeAll(parts, runs) : rerunWithBuiltNodes
).pipe(Command.withDescription("Measure the published figures, check their targets, and regenerate the tables"))

export const report = Command.make("report", {}, () => Effect.sync(() => Page.write(Figures.read()))).pipe(
  Command.withDescription("Regenerate the tables from the stored figures")
)
