/**
 * `npm run bench -- failover` measures how long a three-node cluster is unavailable for writes when its leader is
 * killed, frozen or partitioned, or transfers leadership. It starts its own clusters, signals only its own processes,
 * and fails if a bound is exceeded.
 */
import { Console, Effect } from "effect"
import { Command, Flag } from "effect/cli"
import * as BenchCluster from "../lib/BenchCluster.ts"
import * as Machine from "../lib/Machine.ts"
import { obstacle } from "../lib/Namespaces.ts"
import * as Handover from "./Handover.ts"
import * as LeaderFault from "./LeaderFault.ts"
import { type Bound, format, type Result, summarize } from "./Report.ts"
import * as Trial from "./Trial.ts"

const times = (name: string, count: number, what: string) =>
  Flag.Int(name).pipe(
    Flag.filter((count) => count >= 0, () => "a non-negative integer"),
    Flag.withDescription(`${what} (default ${count} times; 0 skips it)`),
    Flag.withDefault(count)
  )

const flags = {
  kills: times("kills", 100, "Kill the leader with SIGKILL"),
  freezes: times("freezes", 20, "Stop the leader with SIGSTOP"),
  cuts: times("cuts", 20, "Partition the leader; requires Linux, root and ip"),
  transfers: times("transfers", 20, "Transfer leadership"),
  json: Flag.Boolean("json").pipe(Flag.withDescription("Print all figures as JSON"), Flag.withDefault(false))
}

const killBound: Bound = { of: "p99", millis: 150, why: "the target" }

/** The default maximum election timeout. */
const electionMillisMax = 600
const unresponsiveBound: Bound = { of: "max", millis: 2 * electionMillisMax, why: "twice electionMillisMax" }

/** Runs `count` trials of one fault on a new cluster. */
const measure = Effect.fnUntraced(function*(fault: LeaderFault.LeaderFault, count: number) {
  const nodes = yield* BenchCluster.make(fault.sites)
  const before = Machine.load()
  const trials = yield* Effect.forEach(
    Array.from({ length: count }, (_, at) => at + 1),
    (number) => Effect.tap(Trial.run(nodes, fault), (trial) => Console.error(progress(number, count, trial)))
  )
  return summarize({
    fault: fault.name,
    description: fault.description,
    machine: Machine.machine(),
    load: { before, after: Machine.load() },
    bound: fault.name === "kill" ? killBound : unresponsiveBound,
    trials
  })
}, Effect.scoped)

const measurePartitions = Effect.fnUntraced(function*(count: number) {
  return yield* measure(yield* LeaderFault.cut, count)
}, Effect.scoped)

export const failover = Command.make(
  "failover",
  flags,
  ({ cuts, freezes, json, kills, transfers }) =>
    Effect.gen(function*() {
      const results: Array<Result> = []
      if (kills > 0) results.push(yield* measure(LeaderFault.kill, kills))
      if (freezes > 0) results.push(yield* measure(LeaderFault.freeze, freezes))
      const partitionSkipReason = cuts > 0 ? obstacle() : "not requested"
      if (partitionSkipReason === null) results.push(yield* measurePartitions(cuts))
      const handovers = transfers > 0 ? [yield* Handover.measure(transfers)] : []
      const texts = [...results.map(format), ...handovers.map(Handover.format)]
      yield* Console.log(json ? JSON.stringify([...results, ...handovers], null, 2) : texts.join("\n\n\n"))
      if (partitionSkipReason !== null) yield* Console.error(`\nNo partition was tested: ${partitionSkipReason}.`)
      if ([...results, ...handovers].some(({ isMet }) => !isMet)) process.exitCode = 1
    })
).pipe(Command.withDescription("Measure how long writes are unavailable after a leader failure"))

const progress = (number: number, count: number, { firstMillis, goneMillis, next, stages, oldLeader }: Trial.Trial) => {
  const { asked, candidacies, led, noticed } = stages
  const known = Object.entries({ gone: goneMillis, noticed, asked, led, candidacies })
  const details = known.map(([name, value]) => `${name} ${value?.toFixed(0) ?? "-"}`).join(", ")
  const who = `${String(number).padStart(4)}/${count} ${oldLeader} -> ${next}`
  return `${who} ${firstMillis.toFixed(1).padStart(7)} ms (${details})`
}
