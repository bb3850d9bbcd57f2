/**
 * The dashboard's data: the state of this node, and of all members that it can reach over HTTP.
 */
import { Clock, Context, Effect, Layer } from "effect"
import { HttpClientRequest, HttpClientResponse } from "effect/http"
import { type NodeInOverview, NodePast, NodeView, type Overview, type Past } from "../../api/ClusterOverview.ts"
import { losses, returns } from "../../lock/EndReason.ts"
import type { Readings } from "../../node/metrics/MetricsSample.ts"
import type { MemberStatus } from "../../node/NodeStatus.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { SimulatedPartitions } from "../../transport/SimulatedPartitions.ts"
import { DevControl } from "../DevControlEndpoint.ts"
import { diagnosesOf, stateOf } from "./ClusterStatus.ts"
import * as OperatorView from "./OperatorView.ts"
import { PeerHttp } from "./PeerHttp.ts"

export class DashboardOverview extends Context.Service<DashboardOverview, {
  readonly view: Effect.Effect<NodeView>
  /**
   * Queries the state of every member at its advertised address. The view is null for a member that does not respond in
   * time.
   */
  readonly overview: Effect.Effect<Overview>
  /** The samples of the last 15 minutes, for this node and for all members. */
  readonly viewPast: Effect.Effect<NodePast>
  readonly overviewPast: Effect.Effect<Past>
}>()("server/DashboardOverview") {
  static readonly layer = Layer.effect(DashboardOverview, Effect.suspend(() => make))
}

const make = Effect.gen(function*() {
  const { readings } = yield* OperatorView.make
  const { freshness } = yield* RaftNode
  const peers = yield* PeerHttp
  const cuts = yield* SimulatedPartitions
  const isDev = (yield* DevControl) !== null
  const view = Effect.map(readings, (read) => ({
    ...viewOf(read, cuts.now()),
    dev: isDev,
    stateAgeMs: freshness.isKnown ? read.status.ageMillis : null
  }))
  const samples = yield* sample(Effect.map(view, (own) => ({ ...own, linked: linkedTo(own) })))
  const viewPast = Effect.zipWith(view, samples, ({ nodeId }, samples) => ({ nodeId, samples }))
  const get = <S extends typeof NodeView | typeof NodePast>(http: string, path: string, schema: S) =>
    peers.send(http, HttpClientRequest.get(path)).pipe(
      Effect.flatMap(HttpClientResponse.schemaBodyJson(schema)),
      Effect.timeout(peerTimeoutMillis)
    )
  const samplesOf = ({ http, nodeId }: MemberStatus, self: string): Effect.Effect<NodePast> => {
    if (nodeId === self) return viewPast
    if (http === null) return Effect.succeed({ nodeId, samples: [] })
    return Effect.orElseSucceed(get(http, "/cluster/view/past", NodePast), () => ({ nodeId, samples: [] }))
  }
  const overviewOf = (member: MemberStatus, self: string): Effect.Effect<NodeInOverview> => {
    const { http, nodeId, voter } = member
    const known = { nodeId, http, voter, self: nodeId === self }
    if (nodeId === self) return Effect.map(view, (own) => ({ ...known, view: own, silence: null }))
    // The values of `silence` are released, and programs compare them.
    if (http === null) return Effect.succeed({ ...known, view: null, silence: "has not connected yet" })
    return Effect.match(get(http, "/cluster/view", NodeView), {
      onSuccess: (found) => ({ ...known, view: found, silence: null }),
      onFailure: ({ _tag }) => ({ ...known, view: null, silence: _tag === "TimeoutError" ? "is silent" : "is away" })
    })
  }
  const forEachMember = <A extends { readonly nodeId: string }>(
    query: (member: MemberStatus, self: string) => Effect.Effect<A>
  ) =>
    Effect.gen(function*() {
      const { status: { members, nodeId } } = yield* readings
      const nodes = yield* Effect.forEach(members, (member) => query(member, nodeId), { concurrency: "unbounded" })
      return { nodes: nodes.toSorted((left, right) => left.nodeId < right.nodeId ? -1 : 1) }
    })
  return DashboardOverview.of({
    view,
    overview: forEachMember(overviewOf),
    viewPast,
    overviewPast: forEachMember(samplesOf)
  })
})

/** The timeout for querying a peer: far longer than a healthy node needs, but short enough for a live dashboard. */
const peerTimeoutMillis = 800

const viewOf = (
  { longestWaitMillis, metrics, peers, status, totals }: Readings,
  cuts: ReadonlySet<string>
): NodeView => ({
  nodeId: status.nodeId,
  state: stateOf(status),
  term: status.term,
  leaderId: status.leaderId,
  leaderMs: status.leaderMillis,
  commitIndex: status.commitIndex,
  lastApplied: status.lastApplied,
  lastLogIndex: status.lastLogIndex,
  snapshotIndex: status.snapshotIndex,
  uptimeMs: status.upMillis,
  stalled: status.stalled,
  ...diagnosesOf(status),
  peers: peers.map(({ isLinked, lagEntries, linkMillis, nodeId }) => ({
    nodeId,
    linked: isLinked,
    linkMs: linkMillis,
    lagEntries,
    cut: cuts.has(nodeId)
  })),
  lockCount: totals.locks,
  heldCount: totals.held,
  waitingCount: totals.waiting,
  longestWaitMs: longestWaitMillis,
  sessionCount: totals.sessions,
  counts: {
    grants: metrics.grants,
    releases: sum(metrics.endedHolds, returns),
    expiries: sum(metrics.endedHolds, losses),
    waitSeconds: metrics.waitSeconds.sum,
    commits: metrics.commitSeconds.count,
    commitSeconds: metrics.commitSeconds.sum,
    appends: metrics.appendSeconds.count,
    appendSeconds: metrics.appendSeconds.sum
  }
})

const linkedTo = ({ peers }: NodeView): ReadonlyArray<string> =>
  peers.filter(({ linked }) => linked).map(({ nodeId }) => nodeId)

const sum = <K>(counts: ReadonlyMap<K, number>, keys: ReadonlyArray<K>): number =>
  keys.reduce((total, key) => total + (counts.get(key) ?? 0), 0)

const sampleIntervalMillis = 5000
const samplesMax = 180

/**
 * Samples a value periodically until the scope closes, and keeps the samples in memory. Returns an effect that reads
 * the samples, oldest first.
 */
export const sample = Effect.fnUntraced(function*<A extends object>(read: Effect.Effect<A>) {
  const samples: Array<{ readonly at: number; readonly value: A }> = []
  const takeSample = Effect.gen(function*() {
    const value = yield* read
    samples.push({ at: yield* Clock.currentTimeMillis, value })
    if (samples.length > samplesMax) samples.shift()
  })
  yield* Effect.forkScoped(Effect.forever(Effect.delay(takeSample, sampleIntervalMillis)))
  return Effect.map(
    Clock.currentTimeMillis,
    (now) => samples.map(({ at, value }) => ({ ...value, agoMs: Math.max(0, now - at) }))
  )
})
