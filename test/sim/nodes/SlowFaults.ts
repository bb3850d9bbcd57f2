/**
 * The faults that make one node slow for some time, and the check that the cluster adapts to a single slow node. A
 * fault's `other` fraction selects its severity. Each fault returns whether it took effect.
 */
import { Effect } from "effect"
import { pickAt } from "../../../src/sim/FaultSchedule.ts"
import type { FaultContext } from "./NodeHarness.ts"
import type { NodeHost } from "./NodeHost.ts"
import type { NodeFault, slowCauses } from "./NodeScenario.ts"

type Inject = (context: FaultContext, host: NodeHost, fault: NodeFault) => Effect.Effect<boolean>

/** Applies a fault repeatedly until it ends, so that it outlasts a restart or the end of another fault. */
export const sustain = Effect.fnUntraced(function*(
  { now }: FaultContext,
  millis: number,
  apply: (leftMillis: number) => Effect.Effect<unknown> | void,
  periodMillis = 10
) {
  for (const until = now() + millis; now() < until;) {
    yield* apply(until - now()) ?? Effect.void
    yield* Effect.sleep(Math.min(periodMillis, until - now()))
  }
})

/** Runs a fault, and returns whether it has raised the count. */
export const raises = (count: () => number, fault: Effect.Effect<unknown>): Effect.Effect<boolean> =>
  Effect.flatMap(Effect.sync(count), (before) => Effect.map(fault, () => count() > before))

const stallDisk = (context: FaultContext, { disk }: NodeHost, millis: number, syncMillis: number) => {
  const stalled = sustain(context, millis, (leftMillis) => disk.stall(Math.min(leftMillis, syncMillis)))
  return raises(() => disk.stalledWrites, Effect.map(stalled, () => disk.stall(0)))
}

/** Delays what the node exchanges with its peers and its clients. */
const delayLinks = Effect.fnUntraced(
  function*(context: FaultContext, host: NodeHost, millis: number, draw: () => number) {
    const { cluster } = context
    const delayPeers = (oneWayMillis: () => number) =>
      Effect.forEach(cluster.peersOf(host), ({ id }) => cluster.network.delay(host.id, id, oneWayMillis()))
    const delayed = sustain(context, millis, () => delayPeers(host.drawLinkDelay = draw))
    const hasSent = yield* raises(() => host.sentMessages, delayed)
    host.drawLinkDelay = null
    yield* delayPeers(() => 0)
    return hasSent
  }
)

/** Linux's shortest retransmission timeout, which doubles with each further loss. */
const retransmitMillis = 200

/**
 * The growth of a leader's delay, per unit of time, in runs that check liveness. Leader placement takes several
 * seconds, so a holder with a TTL of 5 s can lose its lock at a growth of 0.1.
 */
const leaderGrowthMax = 0.03

export const slowFaults: Readonly<Record<keyof typeof slowCauses, Inject>> = {
  "slow-syncs": (context, host, { millis, other }) =>
    stallDisk(context, host, millis, pickAt([200, 500, 1_000, 2_000, 5_000], other)),
  "hung-disk": (context, host, { millis }) => stallDisk(context, host, millis, Infinity),
  "full-disk": (context, { disk }, { millis }) =>
    raises(
      () => disk.rejectedWrites,
      Effect.map(sustain(context, millis, () => disk.fill(true)), () => disk.fill(false))
    ),
  // The process runs for a tenth of each period.
  "starve": (context, { clock }, { millis, other }) => {
    const periodMillis = pickAt([100, 200, 500, 1_000, 2_000], other)
    const pause = (leftMillis: number) => clock.pause(Math.min(leftMillis, 0.9 * periodMillis))
    return raises(() => clock.delayedTasks, sustain(context, millis, pause, periodMillis))
  },
  "slow-links": (context, host, { millis, other }) =>
    delayLinks(context, host, millis, () => pickAt([150, 300, 600], other)),
  // TCP turns a lost packet into a delay of that packet, and of all data behind it.
  "lossy-links": (context, host, { millis }) =>
    delayLinks(context, host, millis, () => {
      let delay = 0
      while (delay < millis && context.rng.chance(0.3)) delay = 2 * delay + retransmitMillis
      return delay
    }),
  // A queue builds up on the links. Heartbeats keep arriving at short intervals, so no timeout detects the delay.
  "growing-delay": (context, host, { millis, other }) => {
    const { cluster, now, scenario } = context
    let [delay, grownAt] = [0, now()]
    return delayLinks(context, host, millis, () => {
      const isLimited = scenario.scope !== "all" && cluster.leader === host
      delay += (isLimited ? leaderGrowthMax : pickAt([0.1, 0.25, 0.5], other)) * (now() - grownAt)
      grownAt = now()
      return Math.floor(delay)
    })
  }
}

const adaptMillis = 15_000
const gapMillisMax = 2_000

/** Checks in the background that grants continue for this long. */
export const checkGrantsContinue = Effect.fnUntraced(function*(context: FaultContext, millis: number) {
  const { cluster, grants, now, violations } = context
  const startedAt = now()
  const checkGap = () => {
    const gapMillis = now() - Math.max(startedAt, grants.grantedAt)
    if (gapMillis > gapMillisMax) violations.report(`no lock was granted for ${gapMillisMax} ms`)
  }
  yield* cluster.background(sustain(context, millis, checkGap))
})

/** Checks that grants continue, and that the cluster moves leadership away from the node and names the cause. */
export const checkAdaptation = Effect.fnUntraced(
  function*(context: FaultContext, host: NodeHost, expected: string, millis: number) {
    const { cluster, violations } = context
    const { leader } = cluster
    yield* checkGrantsContinue(context, millis)
    let isNamed = false
    const poll = Effect.map(cluster.peersOf(host)[0]!.running!.node.status, ({ diagnoses }) => {
      isNamed ||= diagnoses.some(({ cause, nodeId, peer }) => cause === expected && [nodeId, peer].includes(host.id))
    })
    yield* sustain(context, adaptMillis, () => poll, 250)
    if (millis < adaptMillis) return
    if (cluster.leader === host) violations.report(`the slow node is leader after ${adaptMillis} ms`)
    if (leader !== host && cluster.leader !== leader) violations.report("a slow follower has deposed the leader")
    if (!isNamed) violations.report(`the cause is not named within ${adaptMillis} ms`)
  }
)
