/**
 * A replica with real parts and no role fiber, so that a test can drive one part at a time. It uses the test clock and
 * in-memory stores, and records the messages that it sends.
 */
import { Clock, Context, Effect, Layer, Queue } from "effect"
import type { NodeConfig } from "../../../src/config/NodeConfig.ts"
import { type Environment, makeFibers } from "../../../src/node/Environment.ts"
import type { NodeEvent } from "../../../src/node/Inbox.ts"
import { LockStore } from "../../../src/node/LockStore.ts"
import { NodeMetrics } from "../../../src/node/metrics/NodeMetrics.ts"
import type { Peers } from "../../../src/node/peers/Peers.ts"
import * as ReplicaAssembly from "../../../src/node/ReplicaAssembly.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import type { RaftState } from "../../../src/raft/RaftState.ts"
import type { Snapshot } from "../../../src/raft/SnapshotMetadata.ts"
import * as LogStoreMemory from "../../../src/storage/log/LogStoreMemory.ts"
import { LogStore } from "../../../src/storage/LogStore.ts"
import * as SnapshotStoreMemory from "../../../src/storage/snapshots/SnapshotStoreMemory.ts"
import { SnapshotStore } from "../../../src/storage/SnapshotStore.ts"
import { monotonicMillis } from "../../../src/time/Timer.ts"
import type { PeerMessage } from "../../../src/transport/PeerMessage.ts"
import type { Hello } from "../../../src/transport/Transport.ts"

export interface Overrides {
  readonly config?: Partial<NodeConfig["Service"]>
  readonly now?: () => number
  readonly lockStore?: Partial<LockStore["Service"]>
  readonly snapshotStore?: Partial<SnapshotStore["Service"]>
  /** The position up to which the replica has applied its log. */
  readonly applied?: Snapshot
}

export const inboxCapacity = 4

export const makeReplica = Effect.fnUntraced(function*(state: RaftState, overrides: Overrides = {}) {
  const clock = yield* Clock.Clock
  const stores = yield* Layer.build(Layer.fresh(Layer.merge(LockStore.layer, SnapshotStoreMemory.layer())))
  const env: Environment = {
    config: { ...config, nodeId: state.self, ...overrides.config } as NodeConfig["Service"],
    now: overrides.now ?? (() => monotonicMillis(clock)),
    wallNow: () => 0,
    random: () => 0,
    metrics: new NodeMetrics(state.log.lastIndex),
    traces: null,
    fibers: yield* makeFibers(Effect.die)
  }
  const options: ReplicaAssembly.ReplicaOptions = {
    env,
    inbox: yield* Queue.bounded<NodeEvent>(inboxCapacity),
    lockStore: { ...Context.get(stores, LockStore), ...overrides.lockStore },
    logStore: LogStore.of({
      recovered: { ...LogStoreMemory.emptyContents(state.self, state.storeId), boots: 1 },
      write: () => Effect.void,
      scrub: () => Effect.never
    }),
    snapshotStore: { ...Context.get(stores, SnapshotStore), ...overrides.snapshotStore },
    versionStore: { recovered: [], save: () => {} },
    memoryLimit: 0
  }
  const replica = ReplicaAssembly.make(options, state, overrides.applied ?? null)
  /** The messages that fibers have sent directly on a link. */
  const sent: Array<PeerMessage> = []
  const flushed: Array<readonly [NodeId, PeerMessage]> = []
  replica.outbox.attach({
    ...replica.outbox.links,
    send: (_, messages) => Effect.sync(() => void sent.push(...messages)),
    write: (peers, messages) => {
      for (const to of peers) flushed.push(...messages.map((message) => [to, message] as const))
      return []
    }
  })
  /** Flushes the outbox, and returns its messages with their recipients. */
  const takePosted = () => {
    Effect.runSync(replica.outbox.flush())
    return flushed.splice(0)
  }
  return { replica, sent, takePosted }
})

export const connect = (peers: Peers, name: string, hello: Partial<Hello> = {}, version = 4): void =>
  peers.connected({
    _tag: "Connected",
    peer: NodeId.make(name),
    address: "",
    hello: hello as Hello,
    version,
    isEncrypted: false
  })

/** The settings that the parts read. */
const config: Partial<NodeConfig["Service"]> = {
  peers: new Map(),
  joins: false,
  timings: {
    heartbeatMillis: 50,
    electionMillisMin: 400,
    electionMillisMax: 400,
    lostLeaderMillisMin: 5,
    lostLeaderMillisMax: 40,
    clockStepMillisMax: 300,
    clockTickMillis: 250,
    leaderWaitMillis: 2_000
  },
  snapshots: { entries: 1_000_000, bytesMin: 1_000_000, retainedEntries: 0 },
  eventsKept: 10,
  historyKept: 1
}
