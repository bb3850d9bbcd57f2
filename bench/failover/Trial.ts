/**
 * One failover trial. It measures the time from just before the fault until a client of a surviving node receives a
 * complete 200 response to a write sent *after* the fault, so that a response of the old leader cannot count.
 */
import { Effect, Random } from "effect"
import { caughtUp } from "../../test/support/Cluster.ts"
import { type Stages, stagesSince } from "../../test/support/FailoverStages.ts"
import { nowMillis } from "../../test/support/Now.ts"
import { type Roles, settled } from "../../test/support/TestCluster.ts"
import type { TestNode } from "../../test/support/TestNode.ts"
import { until } from "../../test/support/Until.ts"
import * as Machine from "../lib/Machine.ts"
import * as CloseWatcher from "./CloseWatcher.ts"
import type { LeaderFault } from "./LeaderFault.ts"
import * as Writers from "./Writers.ts"

export interface Trial {
  readonly oldLeader: string
  readonly next: string
  readonly terms: readonly [before: number, after: number]
  /** The time until the first acknowledged write, and the time until every surviving node has acknowledged a write. */
  readonly firstMillis: number
  readonly everyMillis: number
  /** The outcomes of the writes that were in flight at the fault. */
  readonly inFlight: { readonly acknowledged: number; readonly unknown: number }
  readonly stages: Stages
  /** The time until the kernel closed the leader's connections, or null if they stayed open. */
  readonly goneMillis: number | null
  /** The uptime of the most recently started surviving node, and the CPU utilization before the clients started. */
  readonly youngestMillis: number
  readonly busyBefore: number
  readonly writesPerSecond: number
}

const writingMillisMin = 500
const writingMillisMax = 1_000
const responseMillisMax = 30_000

/** Waits for a healthy cluster and an idle machine, then injects the fault, measures, and heals it. */
export const run = (nodes: ReadonlyArray<TestNode>, fault: LeaderFault) =>
  Effect.gen(function*() {
    const roles = yield* caughtUp(nodes)
    const busyBefore = yield* Machine.quiet
    const trial = yield* Effect.scoped(measure(roles, fault, busyBefore))
    yield* fault.heal(roles.leader)
    return trial
  })

const measure = Effect.fnUntraced(
  function*({ followers, leader, term }: Roles, fault: LeaderFault, busyBefore: number) {
    const [one, ...others] = followers
    if (one === undefined) return yield* Effect.die(new Error("no node would survive"))
    const writers = yield* Writers.make([one, ...others])
    const closeWatcher = yield* CloseWatcher.watch(leader)
    yield* Effect.forEach(followers, writers.start)
    const writingMillis = yield* Random.nextIntBetween(writingMillisMin, writingMillisMax)
    yield* Effect.sleep(writingMillis)
    const written = writers.writes.length
    const youngestMillis = Math.min(
      ...(yield* Effect.forEach(followers, ({ status }) => status)).map((s) => s.uptimeMs)
    )
    const wallClock = Date.now()
    const faultAt = nowMillis()
    fault.inject(leader)
    const injectedAt = nowMillis()
    yield* Effect.forEach(followers, writers.start)
    const everyMillis = yield* untilAcknowledged(writers, followers, injectedAt)
    const after = yield* settled(followers)
    const stages = stagesSince(followers, wallClock)
    const goneAt = closeWatcher.at()
    return {
      oldLeader: leader.nodeId,
      next: after.leader.nodeId,
      terms: [term, after.term],
      firstMillis: Math.min(...firstResponses(writers, followers, injectedAt)) - faultAt,
      everyMillis: everyMillis - faultAt,
      inFlight: inFlightAt(writers, injectedAt),
      stages,
      goneMillis: goneAt === null ? null : goneAt - faultAt,
      youngestMillis,
      busyBefore,
      writesPerSecond: Math.round(1_000 * written / writingMillis)
    } satisfies Trial
  }
)

/** Returns the time at which each node first acknowledged a write sent after `after`, or Infinity if it has not. */
const firstResponses = ({ writes }: Writers.Writers, nodes: ReadonlyArray<TestNode>, after: number) =>
  nodes.map(({ nodeId }) =>
    writes.find(({ node, sentAt, status }) => node === nodeId && sentAt >= after && status === 200)?.completedAt ??
      Infinity
  )

const untilAcknowledged = (writers: Writers.Writers, nodes: ReadonlyArray<TestNode>, after: number) =>
  Effect.orDie(until(
    "every surviving node has acknowledged a write",
    Effect.sync(() => {
      const last = Math.max(...firstResponses(writers, nodes, after))
      return last === Infinity ? null : last
    }),
    responseMillisMax
  ))

const inFlightAt = ({ writes }: Writers.Writers, at: number): Trial["inFlight"] => {
  const pending = writes.filter(({ completedAt, sentAt }) => sentAt < at && completedAt >= at)
  const acknowledged = pending.filter(({ status }) => status === 200).length
  return { acknowledged, unknown: pending.length - acknowledged }
}
