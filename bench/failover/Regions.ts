/**
 * Measures failover between distant nodes and with slow disks, at default settings, and compares Holdfast's results
 * with its targets.
 */
import { Console, Effect, Schema, type Scope } from "effect"
import * as Cluster from "../../test/support/Cluster.ts"
import { distribution } from "../../test/support/Distribution.ts"
import { nowMillis } from "../../test/support/Now.ts"
import { available } from "../gray/Gray.ts"
import { Report, settings } from "../gray/Load.ts"
import { type SystemKey, systems } from "../gray/Systems.ts"
import { figuresOf } from "../gray/Targets.ts"
import { times } from "../lib/Flags.ts"
import { lineServer } from "../peers/System.ts"
import { launcherOf } from "../standing/Systems.ts"
import * as LeaderFault from "./LeaderFault.ts"
import * as Members from "./Members.ts"
import * as Topology from "./Topology.ts"
import * as Trial from "./Trial.ts"

export const cases = ["kill", "loopback", "partition", "steady"] as const

export interface Options {
  readonly cases: ReadonlyArray<typeof cases[number]>
  readonly systems: ReadonlyArray<SystemKey>
  readonly short: boolean
}

interface Outcome {
  readonly situation: string
  readonly result: string
  readonly target: string
  readonly isMet: boolean
}

/** The targets apply only to Holdfast. */
interface Row extends Outcome {
  readonly system: SystemKey
}

export const head = ["situation", "system", "result", "target"]

export const cellsOf = (
  { isMet, result, situation, system, target }: Row
): ReadonlyArray<string> => [situation, system, result, system === "holdfast" ? `${target} ${isMet ? "✓" : "✗"}` : ""]

export const missesTarget = ({ isMet, system }: Row): boolean => system === "holdfast" && !isMet

const seconds = (millis: number): string => `${(millis / 1_000).toFixed(2)} s`

type Setup = readonly [nodes: number, roundTripMillis: number, syncMillis: number]

const shortSetups: ReadonlyArray<Setup> = [[5, 100, 30], [3, 300, 200]]
const allSetups: ReadonlyArray<Setup> = [[3, 0, 100], [3, 60, 0], [3, 210, 0], [5, 150, 0], ...shortSetups, [
  5,
  300,
  200
]]

/** Measures the time from the kill until a new leader has committed a client's write. */
const killLeader = Effect.fnUntraced(function*(members: ReadonlyArray<Members.Member>, isBusy: boolean) {
  const { killed, ...trial } = yield* Effect.scoped(Effect.gen(function*() {
    yield* Members.leaderOf(members)
    if (isBusy) yield* Members.load(members)
    // The locks of the previous trial expire meanwhile.
    yield* Effect.sleep(3_000)
    const old = yield* Members.leaderOf(members)
    const killedAt = nowMillis()
    process.kill(old.leader.pid(), "SIGKILL")
    const successor = Members.leaderOf(members.filter((member) => member !== old.leader))
    yield* Effect.flatMap(successor, ({ leader }) => leader.write).pipe(
      Effect.repeat({ until: (isCommitted) => isCommitted }),
      Effect.timeout("1 minute"),
      Effect.orDie
    )
    return { killed: old.leader, millis: nowMillis() - killedAt, terms: (yield* successor).term - old.term }
  }))
  return yield* Effect.as(killed.restart, trial)
})

const kills = Effect.fnUntraced(function*(system: SystemKey, [nodes, roundTrip, syncMillis]: Setup, count: number) {
  const uplinkMillis = Array.from({ length: nodes }, () => roundTrip / 2)
  const { sites } = yield* Topology.make({ uplinkMillis, syncMillis, lossPercent: 0 })
  const members = yield* Members.start[system](sites)
  const [medianMax, millisMax] = [200 + 5 * (roundTrip + syncMillis), 1_000 + 12 * (roundTrip + syncMillis)]
  return yield* Effect.forEach(
    ["idle", "busy"],
    (load) =>
      Effect.map(times(count, () => killLeader(members, load === "busy")), (trials): Outcome => {
        const { max, p50 } = distribution(trials.map(({ millis }) => millis))
        const terms = Math.max(...trials.map((trial) => trial.terms))
        return {
          situation: `kill: ${nodes} ${load} nodes, ${roundTrip} ms apart, syncs of ${syncMillis} ms`,
          result: `median ${seconds(p50)}, max ${seconds(max)}, max terms ${terms}`,
          target: `${seconds(medianMax)}, ${seconds(millisMax)}, 3`,
          isMet: p50 <= medianMax && max <= millisMax && terms <= 3
        }
      })
  )
})

/** The allowance for noise in a comparison of two medians. */
const noiseRatio = 1.2

const loopback = Effect.fnUntraced(function*(count: number) {
  const clusters = yield* Effect.forEach(
    [yield* launcherOf("current"), yield* launcherOf("previous")],
    (launcher) => Cluster.make(LeaderFault.kill.sites.map((site) => ({ ...site, launcher })))
  )
  const rounds = yield* times(count, () => Effect.forEach(clusters, (nodes) => Trial.run(nodes, LeaderFault.kill)))
  const medianOf = (at: number) => distribution(rounds.map((round) => round[at]!.firstMillis)).p50
  return [{
    situation: "kill: 3 busy nodes on loopback",
    result: `median ${medianOf(0).toFixed(0)} ms, previous release ${medianOf(1).toFixed(0)} ms`,
    target: `${(noiseRatio * medianOf(1)).toFixed(0)} ms`,
    isMet: medianOf(0) <= noiseRatio * medianOf(1)
  }]
}, Effect.orDie)

/** Round trips of 80, 150 and 210 ms. */
const threeRegions: Topology.Topology = { uplinkMillis: [10, 70, 140], syncMillis: 0, lossPercent: 0 }

/** Leader placement has moved a distant leader by this time. */
const placementMillis = 20_000

/** Longer than the longest TTL of the load. */
const partitionMillis = 20_000

/** The clients run in the farthest region that remains. */
const partition = Effect.fnUntraced(function*(key: SystemKey) {
  const system = yield* systems[key].make
  const { cables, sites } = yield* Topology.make({ ...threeRegions, lossPercent: 0.5 })
  const { addresses, leader } = yield* system.start(sites)
  const first = yield* Effect.delay(leader, placementMillis)
  const home = cables.findLast((_, at) => at !== first)!
  const [program, ...args] = [...home.site.within, ...system.generator, JSON.stringify({ ...settings, addresses })]
  const ask = yield* lineServer(program, args)
  const isolated = cables[yield* leader]!
  if (isolated === home) return yield* Effect.die(new Error("leadership has moved to the region of the clients"))
  yield* ask("fault")
  isolated.pull()
  yield* Effect.sleep(partitionMillis)
  const report = yield* Effect.orDie(Schema.decodeEffect(Schema.fromJsonString(Report))(yield* ask("report")))
  const [lost, { gapMillis }] = [report.lostTtlSeconds.length, figuresOf(report, partitionMillis)]
  return [{
    situation: "partition of the leader's region, 0.5% packet loss",
    result: `${lost} of ${settings.holderTtlSeconds.length} locks lost, ${seconds(gapMillis)} without a grant`,
    target: "no lock lost",
    isMet: lost === 0
  }]
})

const steady = Effect.fnUntraced(function*(system: SystemKey, millis: number) {
  const members = yield* Members.start[system]((yield* Topology.make(threeRegions)).sites)
  yield* Effect.andThen(Members.leaderOf(members), Members.load(members))
  const placed = yield* Effect.delay(Members.leaderOf(members), placementMillis)
  const terms = (yield* Effect.delay(Members.leaderOf(members), millis)).term - placed.term
  const situation = `three regions for ${millis / 1_000} s without a fault`
  return [{ situation, result: `${terms} elections`, target: "none", isMet: terms === 0 }]
})

type Measurement = (system: SystemKey) => Effect.Effect<ReadonlyArray<Outcome>, never, Scope.Scope>

const measurementsOf = (short: boolean): Record<typeof cases[number], ReadonlyArray<Measurement>> => ({
  kill: (short ? shortSetups : allSetups).map((setup) => (system) => kills(system, setup, short ? 3 : 7)),
  loopback: [(system) => system === "holdfast" ? loopback(short ? 11 : 31) : Effect.succeed([])],
  partition: [partition],
  steady: [(system) => steady(system, short ? 30_000 : 600_000)]
})

export const measure = Effect.fnUntraced(function*(options: Options) {
  const installed = yield* available(options.systems, systems)
  const rows: Array<Row> = []
  for (const measurement of options.cases.flatMap((name) => measurementsOf(options.short)[name])) {
    for (const system of installed) {
      for (const outcome of yield* Effect.scoped(measurement(system))) {
        rows.push({ ...outcome, system })
        yield* Console.error(cellsOf(rows.at(-1)!).join(" | "))
      }
    }
  }
  return rows
})
