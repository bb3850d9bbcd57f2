/**
 * A real HTTP server on a free port, with fake locks, a fake cluster and a fixed node status. It stops with its scope.
 */
import { Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { HttpServer } from "effect/http"
import type { Status } from "../../../src/api/ClusterEndpoints.ts"
import type { NodePast, NodeView, Overview } from "../../../src/api/ClusterOverview.ts"
import type { Limits } from "../../../src/api/Limits.ts"
import { version } from "../../../src/config/ReleaseVersion.ts"
import { EventLog } from "../../../src/node/EventLog.ts"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import * as HttpRoutes from "../../../src/ports/http/HttpRoutes.ts"
import * as HttpServerLayer from "../../../src/ports/http/HttpServerLayer.ts"
import { AccessAdmin } from "../../../src/server/access/AccessAdmin.ts"
import type { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import * as GuardedServices from "../../../src/server/access/GuardedServices.ts"
import { ClusterAdmin } from "../../../src/server/cluster/ClusterAdmin.ts"
import { ClusterStatus } from "../../../src/server/cluster/ClusterStatus.ts"
import { DashboardOverview } from "../../../src/server/cluster/DashboardOverview.ts"
import { Events, makeEvents } from "../../../src/server/events/Events.ts"
import type { TokenVerifier } from "../../../src/server/identity/TokenVerifier.ts"
import { LocalNode } from "../../../src/server/LocalNodeState.ts"
import { Locks } from "../../../src/server/locks/Locks.ts"
import { Metrics } from "../../../src/server/metrics/Metrics.ts"
import type { Traffic } from "../../../src/server/metrics/TrafficCounters.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import type { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"
import * as FakeGuard from "../../server/access/FakeGuard.ts"
import { type AdminRecorder, makeAdmin, makeAdminRecorder } from "../../server/FakeAdmin.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { makeLocks, makeRecorder, type Recorder } from "./FakeLocks.ts"

export const status: Status = {
  nodeId: "node1",
  state: "FOLLOWER",
  term: 3,
  leaderId: null,
  commitIndex: 10,
  lastApplied: 9,
  lastLogIndex: 12,
  members: [{ nodeId: "node1", raft: "127.0.0.1:9081", http: "127.0.0.1:8081", rpc: null, voter: true, self: true }],
  uptimeMs: 1234,
  version
}

const view: NodeView = {
  nodeId: "node1",
  state: "FOLLOWER",
  term: 3,
  leaderId: null,
  commitIndex: 10,
  lastApplied: 9,
  lastLogIndex: 12,
  snapshotIndex: 0,
  uptimeMs: 1234,
  stalled: null,
  peers: [{ nodeId: "node2", linked: false, lagEntries: null, cut: false }],
  lockCount: 2,
  heldCount: 2,
  waitingCount: 1,
  sessionCount: 3,
  counts: {
    grants: 5,
    releases: 2,
    expiries: 1,
    waitSeconds: 1.5,
    commits: 0,
    commitSeconds: 0,
    appends: 12,
    appendSeconds: 0.25
  }
}

const past: NodePast = { nodeId: "node1", samples: [{ ...view, linked: [], agoMs: 5000 }] }

const overview: Overview = {
  nodes: [
    { nodeId: "node1", http: "127.0.0.1:8081", voter: true, self: true, view, silence: null },
    { nodeId: "node2", http: null, voter: true, self: false, view: null, silence: "has not connected yet" }
  ]
}

export interface Options extends Partial<HttpServerLayer.Options> {
  readonly recorder?: Recorder
  readonly adminRecorder?: AdminRecorder
  readonly ready?: boolean
  readonly stubborn?: boolean
  readonly eventLog?: Parameters<typeof makeEvents>[0]
  /** Default: fake locks. */
  readonly locks?: Layer.Layer<Locks, never, Limits | RaftNode | SecureRandom.SecureRandom>
  /** Default: a guard that allows everything. */
  readonly guard?: Layer.Layer<Guard, never, ClusterKeys | RaftNode | TokenVerifier | Traffic>
  /** Supplies the accounts. Default: none. */
  readonly node?: Layer.Layer<RaftNode>
}

export const layer = (
  {
    adminRecorder = makeAdminRecorder(),
    eventLog = new EventLog(100, 0),
    guard = FakeGuard.layer(),
    locks,
    node = MemoryNode.layer,
    ready = false,
    recorder = makeRecorder(),
    stubborn = false,
    ...options
  }: Options = {}
) =>
  HttpRoutes.layer.pipe(
    Layer.provideMerge(HttpServerLayer.layer({ host: "127.0.0.1", port: 0, ...options })),
    Layer.provide(GuardedServices.layer),
    Layer.provide(locks ?? Layer.effect(Locks, makeLocks(recorder, stubborn))),
    Layer.provide(Layer.effect(Events, makeEvents(eventLog))),
    Layer.provide(Layer.succeed(DashboardOverview, {
      view: Effect.succeed(view),
      overview: Effect.succeed(overview),
      viewPast: Effect.succeed(past),
      overviewPast: Effect.succeed({ nodes: [past] })
    })),
    Layer.provide(Layer.succeed(Metrics, { scrape: Effect.succeed("holdfast_raft_term 3\n") })),
    Layer.provide([AccessAdmin.layer, LocalNode.layer]),
    Layer.provide(guard),
    Layer.provide([node, SecureRandom.layerWebCrypto, serverDefaults]),
    Layer.provide(Layer.sync(ClusterAdmin, () => makeAdmin(adminRecorder))),
    Layer.provide(
      Layer.succeed(ClusterStatus, {
        status: Effect.succeed(status),
        unready: Effect.sync(() => ready ? null : "no leader"),
        age: Effect.succeed(ready ? 0 : 40_000),
        downgradeTarget: Effect.succeed(null)
      })
    )
  )

export const port = Effect.map(HttpServer.HttpServer, ({ address }) => {
  if (address._tag === "UnixPathAddress") throw new Error("not listening on TCP")
  return address.port
})
