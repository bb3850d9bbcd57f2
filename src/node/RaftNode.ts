/**
 * A node as the rest of the process uses it. Ask it for a change or a read, and it answers when the cluster has
 * decided, wherever the leader is.
 *
 * The node lives as long as the layer's scope. If it stops by itself, `join` fails.
 */
import { Cause, Clock, Context, Effect, Fiber, FiberMap, Layer, Queue, Random, Stream, Tracer } from "effect"
import { SecureRandom } from "effect/crypto"
import { Hex } from "effect/encoding"
import type { AccessAnswer, AccessCommand, AccessReply } from "../access/AccessCommand.ts"
import type { AccessTable } from "../access/AccessTable.ts"
import type { LockName, Owner, RequestId, SessionHash } from "../lock/Identifiers.ts"
import type { LockAnswer, LockQuery } from "../lock/LockQuery.ts"
import type { LockReply } from "../lock/LockReply.ts"
import type { Place } from "../lock/LockView.ts"
import type { Member } from "../raft/Membership.ts"
import { defaultSettings, initial, type RaftState } from "../raft/RaftState.ts"
import type { AdminAsk, AdminOutcome } from "./administration/AdminAsk.ts"
import * as AdminRequests from "./administration/AdminRequests.ts"
import * as HandingOver from "./administration/HandingOver.ts"
import { ownAddresses, ownCompatAddresses } from "./config/OwnAddresses.ts"
import { formatAddress } from "./config/Peers.ts"
import type { EventLog } from "./EventLog.ts"
import * as Host from "./Host.ts"
import { ClusterKeys } from "./keys/ClusterKeys.ts"
import { mint } from "./keys/FoundedClosed.ts"
import * as Keyless from "./keys/Keyless.ts"
import { LockStore } from "./LockStore.ts"
import { LogStore, type LogStoreError } from "./LogStore.ts"
import * as Memory from "./Memory.ts"
import type { Readings } from "./metrics/Readings.ts"
import * as ReadingsOf from "./metrics/Readings.ts"
import { NodeConfig } from "./NodeConfig.ts"
import { type NodeRefused, RequestFailed, SnapshotRefused } from "./NodeErrors.ts"
import { NodeEvent } from "./NodeEvent.ts"
import { compatPortsOf, type MemberPorts, type NodeStatus, statusOf } from "./NodeStatus.ts"
import * as Admission from "./peers/Admission.ts"
import * as Awaited from "./peers/Awaited.ts"
import * as KeyHolders from "./peers/KeyHolders.ts"
import * as Replica from "./Replica.ts"
import { inboxLengthMax } from "./Replica.ts"
import * as Entrance from "./requests/Entrance.ts"
import type { Outcome } from "./requests/Requests.ts"
import * as Sweeping from "./requests/Sweeping.ts"
import * as Role from "./Role.ts"
import * as Restored from "./snapshots/Restored.ts"
import type { Settle } from "./snapshots/SnapshotWork.ts"
import { SnapshotStore, type SnapshotStoreError, type StoredSnapshot } from "./SnapshotStore.ts"
import { TaskWatcher } from "./Tasks.ts"
import * as Alarm from "./time/Alarm.ts"
import * as ElectionDelay from "./time/ElectionDelay.ts"
import { RequestTraces } from "./tracing/RequestTraces.ts"
import { Tracing } from "./tracing/Tracing.ts"
import { Transport } from "./Transport.ts"
import { version } from "./Version.ts"

export type Request = Entrance.Request

export class RaftNode extends Context.Service<RaftNode, {
  /** An id that no other request of any node ever has. */
  readonly nextRequest: Effect.Effect<RequestId>
  /**
   * Proposes a command and waits for its reply, at most `waitMillis` longer than requests usually take. An
   * interruption ends the wait, but not the command.
   */
  readonly submit: (command: Request, waitMillis?: number) => Effect.Effect<LockReply, RequestFailed>
  /**
   * As `submit`, but without a fiber. `settle` is called once with the outcome, or at once if there is no room. The
   * returned function drops the outcome, but does not stop the command. `parent` is the parent of the node's spans,
   * if it traces.
   */
  readonly propose: (
    commandOf: (request: RequestId) => Request,
    waitMillis: number,
    settle: (outcome: Outcome) => void,
    parent?: Tracer.AnySpan
  ) => () => void
  /** Calls the listener whenever a turn has settled what it could. Returns a function that removes it. */
  readonly onSettled: (listener: () => void) => () => void
  /**
   * Calls the listener for each session that should renew at once, because the answer has a notice. Returns a
   * function that removes it.
   */
  readonly onNotice: (listener: (session: SessionHash) => void) => () => void
  /** A linearizable read. */
  readonly query: (query: LockQuery) => Effect.Effect<LockAnswer, RequestFailed>
  /** A read of what this node has applied, which may be outdated. */
  readonly queryStale: (query: LockQuery) => Effect.Effect<LockAnswer>
  /**
   * The place in the queue of this owner of the session, as far as this node has applied the log; null if it does not
   * wait.
   */
  readonly place: (lock: LockName, session: SessionHash, owner: Owner) => Effect.Effect<Place | null>
  /** Whether there is such a session, as far as this node has applied the log. */
  readonly hasSession: (session: SessionHash) => boolean
  /** How long no lock is granted yet after a restore from a backup, as far as this node has applied the log. */
  readonly heldBackMillis: () => number
  /** The members with their Redis and etcd addresses, as far as they have connected to this node. */
  readonly compatPorts: () => ReadonlyArray<MemberPorts>
  /** The accounts and their rights, as far as this node has applied the log. */
  readonly access: () => AccessTable
  /** Changes accounts and rights. */
  readonly changeAccess: (
    commandOf: (request: string) => AccessCommand
  ) => Effect.Effect<AccessReply | NodeTooOld, RequestFailed>
  /** Whether this node takes only peers with the cluster key: its cluster is closed, or is about to be. */
  readonly needsKey: () => boolean
  /** How the members stand with the cluster key, as this node knows them. It is asked only if it has the key itself. */
  readonly keyHolders: () => ReadonlyArray<KeyHolders.KeyHolder>
  /** How many such changes the leader has applied. */
  readonly accessChanges: Effect.Effect<number, RequestFailed>
  readonly status: Effect.Effect<NodeStatus>
  /** The present values of this node's metrics. */
  readonly readings: Effect.Effect<Readings>
  /** The events of locks and of leaders, as this node applies them. */
  readonly events: Pick<EventLog, "read" | "end" | "listen">
  /** A snapshot of everything that this node has applied when it is asked. */
  readonly takeSnapshot: Effect.Effect<StoredSnapshot, SnapshotStoreError | SnapshotRefused>
  /** The file of a snapshot, byte for byte. Fails with `gone` if a later one has replaced it meanwhile. */
  readonly readSnapshot: (stored: StoredSnapshot) => Stream.Stream<Uint8Array, SnapshotStoreError>
  /** An operator's request. The leader does it, wherever it is. */
  readonly administer: (ask: AdminAsk) => Effect.Effect<AdminOutcome, RequestFailed>
  /** Call it before this node stops: if it leads, it transfers leadership. Takes a bounded time. */
  readonly handOver: Effect.Effect<void>
  /** Never succeeds. Fails with the reason when the node has stopped by itself. */
  readonly join: Effect.Effect<never, LogStoreError | SnapshotStoreError | NodeRefused>
}>()("node/RaftNode") {
  static readonly layer = Layer.effect(RaftNode, Effect.suspend(() => make))
}

const make = Effect.gen(function*() {
  const restored = yield* Restored.restore
  yield* Keyless.refuse((yield* LockStore).access(), restored.entries)
  const replica = yield* makeReplica(yield* recover(restored), restored)
  const { host } = replica
  armFirstElection(replica)
  const keyNeededUpTo = KeyHolders.lastToRequire(restored.entries)
  const needsKey = () => replica.lastApplied < keyNeededUpTo || replica.lockStore.access().needsKey
  const processId = yield* randomHex(6)
  host.links = yield* open(replica, needsKey, processId)
  const fiber = yield* Effect.forkScoped(Role.run(replica))
  for (const work of [Sweeping.sweep, Memory.watch, Awaited.tell]) yield* Host.forkBeside(host, work(replica))
  const entrance = yield* Entrance.make(replica)
  const requestId = makeRequestIds(host.config.nodeId, processId)
  const nextRequest = Effect.sync(requestId)
  const queryStale = (query: LockQuery) => Effect.sync(() => replica.lockStore.answer(query, replica.lastAppliedTime))
  return RaftNode.of({
    nextRequest,
    submit: (command, waitMillis = 0) => Entrance.submit(entrance, command, waitMillis),
    propose: (commandOf, waitMillis, settle, parent) => {
      const command = commandOf(requestId())
      return Entrance.tell(entrance, command.request, { command }, waitMillis, settle, parent)
    },
    onSettled: (listener) => replica.requests.onSettled(listener),
    onNotice: (listener) => {
      replica.noticeListeners.add(listener)
      return () => replica.noticeListeners.delete(listener)
    },
    query: (query) =>
      Effect.flatMap(nextRequest, (request) => Entrance.ask<LockAnswer>(entrance, request, { query }, 0)),
    queryStale,
    place: (lock, session, owner) =>
      Effect.sync(() => replica.lockStore.place(lock, session, owner, replica.lastAppliedTime)),
    hasSession: (session) => replica.lockStore.hasSession(session),
    heldBackMillis: () => replica.lockStore.heldBackMillis(),
    compatPorts: () => compatPortsOf(replica),
    access: () => replica.lockStore.access(),
    changeAccess: (commandOf) =>
      Effect.flatMap(
        nextRequest,
        (request) => Entrance.ask<AccessReply | NodeTooOld>(entrance, request, { command: commandOf(request) }, 0)
      ),
    needsKey,
    keyHolders: () => KeyHolders.all(replica),
    accessChanges: Effect.flatMap(nextRequest, (request) =>
      Effect.map(
        Entrance.ask<AccessAnswer>(entrance, request, { query: { _tag: "AccessChanges" } }, 0),
        ({ changes }) => changes
      )),
    status: Effect.sync(() => statusOf(replica)),
    readings: Effect.sync(() => ReadingsOf.read(replica)),
    events: replica.events,
    takeSnapshot: takeSnapshot(replica),
    readSnapshot: (stored) => readSnapshot(replica, stored),
    administer: (ask) => Effect.flatMap(nextRequest, (request) => AdminRequests.ask(replica, request, ask)),
    handOver: Effect.flatMap(nextRequest, (request) => HandingOver.handOver(replica, request)),
    join: Fiber.join(fiber)
  })
})

type NodeTooOld = Extract<LockReply, { readonly _tag: "NodeTooOld" }>

const makeReplica = Effect.fnUntraced(function*(state: RaftState, { snapshot }: Restored.Restored) {
  const clock = yield* Clock.Clock
  const random = yield* Random.Random
  const tracing = yield* Tracing
  const inbox = yield* Queue.bounded<NodeEvent, LogStoreError>(inboxLengthMax)
  const host = Host.make({
    config: yield* NodeConfig,
    room: yield* Memory.OwnRoom,
    now: () => Alarm.monotonicMillis(clock),
    wallNow: () => clock.currentTimeMillisUnsafe(),
    random: () => random.nextDoubleUnsafe(),
    logStore: yield* LogStore,
    beside: yield* FiberMap.make<string>(),
    watch: yield* TaskWatcher,
    guard: (effect) => Effect.tapDefect(effect, (defect) => Queue.failCause(inbox, Cause.die(defect)))
  }, state)
  const parts = {
    inbox,
    lockStore: yield* LockStore,
    snapshotStore: yield* SnapshotStore,
    traces: tracing === null ? null : new RequestTraces(tracing)
  }
  return Replica.make(host, parts, state, snapshot)
})

/** The state to start from: the content of the disk, and the configured members. */
const recover = Effect.fnUntraced(function*({ entries, hardState, snapshot, start }: Restored.Restored) {
  const { joins, nodeId: self, peers, snapshots: { retainedEntries } } = yield* NodeConfig
  const { recovered: { storeId } } = yield* LogStore
  // A node that joins founds no cluster. It waits for a leader, and knows the addresses of some nodes.
  const founders = [...peers].filter(([id]) => !joins || id !== self)
  const initialMembers = founders.map(([nodeId, address]): Member => ({
    nodeId,
    raft: formatAddress(address),
    voter: true,
    storeId: null
  }))
  const settings = { ...defaultSettings, retainedEntries }
  const clusterIdToMint = mint(yield* randomHex(16), (yield* ClusterKeys) !== null)
  return initial({ self, storeId, clusterIdToMint, initialMembers, hardState, snapshot, start, entries, settings })
})

const randomHex = Effect.fnUntraced(function*(bytes: number) {
  const random = yield* SecureRandom.SecureRandom
  return Hex.encode(yield* random.randomBytes(bytes))
})

// Each process has its own id, so a restarted node never repeats a request id.
const makeRequestIds = (nodeId: string, processId: string) => {
  let count = 0
  return () => `${nodeId}/${processId}/${(count += 1)}` as RequestId
}

/** A node that starts waits for a whole random timeout, because there may be a leader (§5.2). */
const armFirstElection = (replica: Replica.Replica): void => {
  const { config: { timings: { electionMillisMax, electionMillisMin } }, now, random } = replica.host
  const delay = ElectionDelay.draw(random, [electionMillisMin, electionMillisMax])
  const at = now()
  replica.election = { ...replica.election, silentAtMillis: at + electionMillisMin, timeoutAtMillis: at + delay }
}

const open = Effect.fnUntraced(function*(replica: Replica.Replica, needsKey: () => boolean, processId: string) {
  const { host } = replica
  const { config } = host
  const { nodeId: self, peers } = config
  const transport = yield* Transport
  return yield* transport.open({
    self,
    peers: host.peers,
    hello: Effect.sync(() => ({
      ...Admission.introduce(host, replica.state),
      boots: host.logStore.recovered.boots,
      raft: formatAddress(peers.get(self) ?? { host: config.host, port: config.raftPort }),
      ...ownAddresses(config),
      ...ownCompatAddresses(config),
      version,
      listed: [...peers.keys()],
      room: host.room,
      processId
    })),
    admit: (hello) => Effect.sync(() => Admission.judge(host, replica.state, hello)),
    needsKey,
    deliver: (event) => Effect.asVoid(Queue.offer(replica.inbox, { _tag: "Linked", event }))
  })
})

const readSnapshot = ({ snapshotStore }: Replica.Replica, stored: StoredSnapshot) =>
  Stream.unfold(0, (offset) =>
    offset >= stored.bytes
      ? Effect.undefined
      : Effect.map(snapshotStore.read(stored, offset, readBytes), (bytes) => [bytes, offset + bytes.length] as const))

const readBytes = 256 * 1024

const takeSnapshot = (replica: Replica.Replica) =>
  Effect.callback<StoredSnapshot, SnapshotStoreError | SnapshotRefused>((resume) => {
    const settle: Settle = (outcome) => resume("_tag" in outcome ? Effect.fail(outcome) : Effect.succeed(outcome))
    const isTaken = Queue.offerUnsafe(replica.inbox, NodeEvent.SnapshotAsked({ settle }))
    if (!isTaken) settle(new SnapshotRefused({ message: "this node is overloaded; ask again" }))
  })
