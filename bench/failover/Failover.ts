/**
 * Runs the failover trials, each kind of fault on a new cluster.
 */
import { Console, Effect } from "effect"
import * as Cluster from "../../test/support/Cluster.ts"
import { obstacle } from "../../test/support/Namespaces.ts"
import * as Machine from "../lib/Machine.ts"
import * as Handover from "./Handover.ts"
import * as LeaderFault from "./LeaderFault.ts"
import { type Bound, type Result, summarize } from "./Report.ts"
import * as Trial from "./Trial.ts"

/** The number of trials of each kind. */
export type Counts = Readonly<Record<"cuts" | "freezes" | "kills" | "transfers", number>>

export const measure = Effect.fnUntraced(function*({ cuts, freezes, kills, transfers }: Counts) {
  const results: Array<Result> = []
  if (kills > 0) results.push(yield* measureFault(LeaderFault.kill, kills))
  if (freezes > 0) results.push(yield* measureFault(LeaderFault.freeze, freezes))
  const partitionSkipReason = cuts > 0 ? obstacle() : "not requested"
  if (partitionSkipReason === null) results.push(yield* measurePartitions(cuts))
  else yield* Console.error(`No partition was tested: ${partitionSkipReason}.`)
  return { results, handovers: transfers > 0 ? [yield* Handover.measure(transfers)] : [] }
})

const killBound: Bound = { of: "p99", millis: 150, why: "the target" }

/** The default maximum election timeout. */
const electionMillisMax = 600
const unresponsiveBound: Bound = { of: "max", millis: 2 * electionMillisMax, why: "twice electionMillisMax" }

/** Runs `count` trials of one fault on a new cluster. */
const measureFault = Effect.fnUntraced(function*(fault: LeaderFault.LeaderFault, count: number) {
  const nodes = yield* Cluster.make(fault.sites)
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
  return yield* measureFault(yield* LeaderFault.cut, count)
}, Effect.scoped)

const progress = (number: number, count: number, { firstMillis, goneMillis, next, stages, oldLeader }: Trial.Trial) => {
  const { asked, candidacies, led, noticed } = stages
  const known = Object.entries({ gone: goneMillis, noticed, asked, led, candidacies })
  const details = known.map(([name, value]) => `${name} ${value?.toFixed(0) ?? "-"}`).join(", ")
  const who = `${String(number).padStart(4)}/${count} ${oldLeader} -> ${next}`
  return `${who} ${firstMillis.toFixed(1).padStart(7)} ms (${details})`
}
