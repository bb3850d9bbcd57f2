/**
 * A single real node with scripted peers. The fake transport records each message that the node sends, together with
 * the node's stored state at that moment, and lets a test send messages on behalf of the peers.
 */
import { Context, Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { NodeConfig, type Timings } from "../../src/config/NodeConfig.ts"
import { noTls } from "../../src/config/TlsSettings.ts"
import { defaultLimits } from "../../src/lock/Limits.ts"
import { LockStore } from "../../src/node/LockStore.ts"
import { MemoryLimit } from "../../src/node/MemoryQuota.ts"
import { Outbox } from "../../src/node/peers/Outbox.ts"
import { RaftNode } from "../../src/node/RaftNode.ts"
import type { HardState } from "../../src/raft/Action.ts"
import { type Entry, LogIndex, Term } from "../../src/raft/Entry.ts"
import { ClusterId, NodeId, StoreId } from "../../src/raft/Membership.ts"
import type { RaftMessage } from "../../src/raft/RaftMessage.ts"
import * as LogStoreMemory from "../../src/storage/log/LogStoreMemory.ts"
import { LogStore } from "../../src/storage/LogStore.ts"
import { PeerVersionStore } from "../../src/storage/PeerVersionStore.ts"
import * as SnapshotStoreMemory from "../../src/storage/snapshots/SnapshotStoreMemory.ts"
import type { PeerMessage } from "../../src/transport/PeerMessage.ts"
import { type OpenOptions, Transport, TransportEvent } from "../../src/transport/Transport.ts"
import { processDefaults } from "../support/ProcessDefaults.ts"
import { tlsDefaults } from "../support/TlsDefaults.ts"

export const self = NodeId.make("node1")
export const peers = [NodeId.make("node2"), NodeId.make("node3")] as const

export interface Sent {
  readonly to: NodeId
  readonly message: RaftMessage
  readonly stored: { readonly hardState: HardState; readonly lastIndex: number }
}

export class Wire extends Context.Service<Wire, {
  /** The Raft messages that the node has sent since the last call. */
  readonly take: () => ReadonlyArray<Sent>
  readonly receive: (from: NodeId, message: RaftMessage) => Effect.Effect<void>
  readonly connect: (peer: NodeId) => Effect.Effect<void>
  readonly disconnect: (peer: NodeId) => Effect.Effect<void>
  /**
   * `receiveMessage` delivers a non-Raft message to the node. `takeMessages` returns the non-Raft messages that the
   * node has sent since the last call.
   */
  readonly receiveMessage: (from: NodeId, message: PeerMessage) => Effect.Effect<void>
  readonly takeMessages: () => ReadonlyArray<{ readonly to: NodeId; readonly message: PeerMessage }>
  /** The last log index on the node's disk. */
  readonly storedTo: () => number
  /** Makes every later `send` die with a defect. */
  readonly breakConnection: () => void
  /** Makes every later write to the node's disk hang forever. */
  readonly hang: () => void
}>()("test/Wire") {}

interface State {
  hardState: HardState
  entries: ReadonlyArray<Entry>
  sent: Array<Sent>
  otherMessages: Array<{ readonly to: NodeId; readonly message: PeerMessage }>
  isBroken: boolean
  isHanging: boolean
  options: OpenOptions | null
}

/** The bootstrap entry, which lists the stores of all three nodes. */
const bootstrapEntry: Entry = {
  index: 1 as Entry["index"],
  term: Term.make(1),
  time: 0,
  payload: {
    _tag: "Config",
    membership: {
      clusterId: ClusterId.make("cluster"),
      members: [self, ...peers].map((nodeId) => ({
        nodeId,
        raft: "",
        voter: true,
        storeId: StoreId.make(`s-${nodeId}`)
      }))
    }
  }
}

export const electionMillis = 400

/** The election timeout is fixed, so a request without a leader is retried after exactly that time. */
export const timings: Timings = {
  heartbeatMillis: 50,
  electionMillisMin: electionMillis,
  electionMillisMax: electionMillis,
  lostLeaderMillisMin: 5,
  lostLeaderMillisMax: 40,
  clockStepMillisMax: 300,
  clockTickMillis: 250,
  leaderWaitMillis: 2000
}

export const layer = (timings: Timings) =>
  Layer.unwrap(Effect.sync(() => {
    const state: State = {
      hardState: { term: Term.make(1), votedFor: null },
      entries: [bootstrapEntry],
      sent: [],
      otherMessages: [],
      isBroken: false,
      isHanging: false,
      options: null
    }
    return RaftNode.layer.pipe(
      Layer.provide([LockStore.layer, logStore(state), SnapshotStoreMemory.layer(), transport(state), config(timings)]),
      Layer.provide(Layer.succeed(SecureRandom.SecureRandom, SecureRandom.make((size) => new Uint8Array(size)))),
      Layer.provide([PeerVersionStore.layerMemory(), Layer.succeed(MemoryLimit, 0), processDefaults, tlsDefaults]),
      Layer.merge(wire(state))
    )
  }))

const logStore = (state: State) =>
  Layer.sync(LogStore, () => {
    const write: LogStore["Service"]["write"] = ({ entries, hardState }) =>
      Effect.suspend(() => {
        if (state.isHanging) return Effect.never
        state.hardState = hardState ?? state.hardState
        state.entries = [...state.entries.filter(({ index }) => index < (entries[0]?.index ?? Infinity)), ...entries]
        return Effect.void
      })
    return {
      scrub: () => Effect.never,
      recovered: {
        ...LogStoreMemory.emptyContents(self, StoreId.make(`s-${self}`)),
        hardState: state.hardState,
        entries: state.entries
      },
      write
    }
  })

const transport = (state: State) => {
  const record = (to: NodeId, messages: ReadonlyArray<PeerMessage>) => {
    const stored = { hardState: state.hardState, lastIndex: state.entries.length }
    for (const message of messages) {
      if (message._tag === "Raft") state.sent.push({ to, message: message.message, stored })
      else state.otherMessages.push({ to, message })
    }
  }
  const offer = (to: NodeId, messages: ReadonlyArray<PeerMessage>) => Effect.sync(() => record(to, messages))
  // A broken connection accepts nothing, so a waiting sender notices at once.
  const write = (to: ReadonlyArray<NodeId>, messages: ReadonlyArray<PeerMessage>) => {
    if (state.isBroken) return to
    for (const one of to) record(one, messages)
    return []
  }
  const send = (to: NodeId, messages: ReadonlyArray<PeerMessage>) =>
    Effect.suspend(() => state.isBroken ? Effect.die(new Error("the connection is broken")) : offer(to, messages))
  return Layer.succeed(Transport, {
    open: (options) =>
      Effect.sync(() => {
        state.options = options
        return { ...new Outbox().links, offer, send, write }
      })
  })
}

const wire = (state: State) => {
  const deliver = (event: TransportEvent) => Effect.suspend(() => state.options!.deliver(event))
  return Layer.succeed(Wire, {
    take: () => state.sent.splice(0),
    receive: (peer, message) => deliver(TransportEvent.Received({ peer, messages: [{ _tag: "Raft", message }] })),
    receiveMessage: (peer, message) => deliver(TransportEvent.Received({ peer, messages: [message] })),
    takeMessages: () => state.otherMessages.splice(0),
    storedTo: () => state.entries.length,
    breakConnection: () => {
      state.isBroken = true
    },
    hang: () => {
      state.isHanging = true
    },
    disconnect: (peer) => deliver(TransportEvent.Disconnected({ peer })),
    connect: (peer) =>
      deliver(TransportEvent.Connected({
        peer,
        address: "",
        hello: {
          nodeId: peer,
          storeId: StoreId.make(`s-${peer}`),
          clusterId: ClusterId.make("cluster"),
          hasEntries: true,
          lastIndex: LogIndex.make(1),
          boots: 1,
          joins: false,
          raft: "",
          http: "",
          rpc: "",
          version: "",
          listed: null,
          processId: "",
          memoryLimit: 0
        },
        isEncrypted: false,
        version: 1
      }))
  })
}

const config = (timings: Timings) =>
  Layer.succeed(NodeConfig, {
    nodeId: self,
    host: "127.0.0.1",
    httpPort: 8081,
    raftPort: 9081,
    rpcPort: 7081,
    redisPort: null,
    etcdPort: null,
    ownOrigins: [],
    metricsPrefixes: [],
    clusterKeyFile: null,
    tls: noTls,
    identity: null,
    keepAliveMillis: 1,
    shutdownDrainMillis: 0,
    dataDir: "",
    peers: new Map([self, ...peers].map((id, at) => [id, { host: "127.0.0.1", port: 9081 + at }])),
    joins: false,
    bootstrap: "auto",
    timings,
    snapshots: { entries: 100_000, bytesMin: 64 * 1024 * 1024, retainedEntries: 10_000 },
    eventsKept: 1000,
    historyKept: 1000,
    limits: defaultLimits
  })
