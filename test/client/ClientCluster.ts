/**
 * The client against an in-process cluster on the test clock: the real client and the nodes' real client streams, with
 * in-memory connections on which a test can inject faults.
 */
import { type Cause, Clock, Context, Deferred, Effect, Layer, Queue, Stream } from "effect"
import type { SessionId } from "../../src/api/FieldSchemas.ts"
import * as BatchCodec from "../../src/api/rpc/BatchCodec.ts"
import type { Group, Outcome, Problem } from "../../src/api/rpc/StreamProtocol.ts"
import { NoAnswer } from "../../src/client/ClientErrors.ts"
import type { ClientOptions } from "../../src/client/ClientOptions.ts"
import { LeaseClock, MachineUptime } from "../../src/client/LeaseClock.ts"
import { LockClient } from "../../src/client/LockClient.ts"
import { ClientTransport } from "../../src/client/transport/ClientTransport.ts"
import { RaftNode } from "../../src/node/RaftNode.ts"
import { Tracing } from "../../src/node/tracing/Tracing.ts"
import { ClientStreams } from "../../src/ports/rpc/ClientStreams.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import { ClusterStatus } from "../../src/server/cluster/ClusterStatus.ts"
import { Locks } from "../../src/server/locks/Locks.ts"
import { makeCluster, type Settings } from "../scenarios/cluster/Cluster.ts"
import { serverDefaults } from "../support/ServerDefaults.ts"

type Cluster = Effect.Success<ReturnType<typeof makeCluster>>

interface Options extends Omit<ClientOptions, "nodes"> {
  readonly ids?: ReadonlyArray<NodeId>
  readonly isRemote?: boolean
  readonly keepsSpare?: boolean
}

const addressOf = (id: NodeId) => `127.0.0.1:${7080 + Number(id.replace(/\D/g, ""))}`

interface LinkState {
  readonly id: NodeId
  readonly end: Effect.Effect<unknown>
}

export interface Faults {
  readonly links: Set<LinkState>
  /** Nodes that accept connections and batches but never respond. */
  readonly silent: Set<NodeId>
  /** Nodes that apply requests but whose responses are lost. */
  readonly droppingResponses: Set<NodeId>
  /** How long each node delays its outcomes. Pongs and the leader's address are not delayed. */
  readonly slowMillis: Map<NodeId, number>
  /** Nodes that immediately reject every operation except pings, with this error. */
  readonly rejecting: Map<NodeId, Problem>
  /** Addresses of nodes that cannot be reached. */
  readonly unreachable: Set<NodeId>
  /** The sessions that clients have used, in order of first use. */
  readonly sessions: Set<SessionId>
  /** The node that received the latest request other than a ping. */
  active: NodeId | null
  connections: number
  /** The number of batches that have carried an acquire. */
  acquireBatches: number
  /** How many milliseconds the clients' machine has been suspended. */
  asleepMillis: number
}

const rejectAll = (groups: ReadonlyArray<Group>, problem: Problem): ReadonlyArray<Outcome> =>
  groups.flatMap(({ operations }) => operations).map(({ _tag, id }) =>
    _tag === "Ping" ? { _tag: "Pong", id } : { _tag: "Failed", id, problem }
  )

const makeTransport = (cluster: Cluster, faults: Faults, { tracing = () => null }: Settings) =>
  ClientTransport.of({
    nodes: cluster.ids.map(addressOf),
    followsLeader: true,
    watch: () => Stream.die(new Error("this transport does not support watch")),
    connect: Effect.fnUntraced(function*(address, onOutcomes) {
      const id = NodeId.make(`node${Number(address.split(":")[1]) - 7080}`)
      if (!cluster.isUp(id) || faults.unreachable.has(id)) {
        return yield* new NoAnswer({ address, why: "connection refused" })
      }
      faults.connections += 1
      if (faults.silent.has(id)) {
        return yield* Effect.sleep(3000).pipe(Effect.andThen(new NoAnswer({ address, why: "silent" })))
      }
      const { locks, node } = cluster.at(id)
      const context = yield* Layer.build(
        Layer.fresh(ClientStreams.layer).pipe(
          Layer.provide(ClusterStatus.layer),
          Layer.provide(serverDefaults),
          Layer.provide([Layer.succeed(RaftNode, node), Layer.succeed(Locks, locks)]),
          Layer.provide(Layer.succeed(Tracing, tracing(id)))
        )
      )
      const ended = Deferred.makeUnsafe<never, NoAnswer>()
      const state = { id, end: Deferred.fail(ended, new NoAnswer({ address, why: "ended the connection" })) }
      faults.links.add(state)
      yield* Effect.addFinalizer(() => Effect.sync(() => faults.links.delete(state)))
      const deliversResponses = () => !faults.silent.has(id) && !faults.droppingResponses.has(id)
      const outbox = yield* Queue.unbounded<Uint8Array, Cause.Done>()
      const operate = yield* Context.get(context, ClientStreams).open({
        send: (outcomes) => void Queue.offerUnsafe(outbox, outcomes.slice()),
        ended: () => void Queue.endUnsafe(outbox)
      })
      yield* Stream.fromQueue(outbox).pipe(
        Stream.runForEach((bytes) => {
          const outcomes = BatchCodec.outcomes.decode(bytes)
          const deliver = Effect.sync(() => deliversResponses() && onOutcomes(outcomes))
          const isPrompt = outcomes.every(({ _tag }) => _tag === "Pong" || _tag === "Leader")
          const millis = isPrompt ? 0 : faults.slowMillis.get(id) ?? 0
          return millis === 0 ? deliver : Effect.asVoid(Effect.forkScoped(Effect.delay(deliver, millis)))
        }),
        Effect.andThen(state.end),
        Effect.forkScoped({ startImmediately: true })
      )
      return {
        address,
        send: (groups) => {
          if (groups.some(({ operations }) => operations.some(({ _tag }) => _tag === "Acquire"))) {
            faults.acquireBatches += 1
          }
          if (groups[0]?.operations[0]?._tag !== "Ping") faults.active = id
          for (const { session } of groups) if (session !== undefined) faults.sessions.add(session)
          const problem = faults.rejecting.get(id)
          if (problem !== undefined) return Effect.sync(() => onOutcomes(rejectAll(groups, problem)))
          return faults.silent.has(id) ? Effect.never : Effect.sync(() => operate(BatchCodec.batch.encode(groups)))
        },
        ended: Deferred.await(ended)
      }
    })
  })

const machineUptime = (faults: Faults) =>
  Effect.map(Clock.Clock, (clock) => () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6 + faults.asleepMillis)

/** A three-node cluster with a leader, and any number of clients. */
export const makeClientCluster = Effect.fnUntraced(function*(settings: Settings = {}) {
  const cluster = yield* makeCluster(3, undefined, settings)
  yield* cluster.elect
  const faults: Faults = {
    links: new Set(),
    silent: new Set(),
    droppingResponses: new Set(),
    slowMillis: new Map(),
    rejecting: new Map(),
    unreachable: new Set(),
    sessions: new Set(),
    active: null,
    connections: 0,
    acquireBatches: 0,
    asleepMillis: 0
  }
  const transport = makeTransport(cluster, faults, settings)
  const endLinks = (id: NodeId) =>
    Effect.forEach([...faults.links].filter((link) => link.id === id), ({ end }) => end, { discard: true })
  return {
    cluster,
    faults,
    endLinks,
    /** The nodes that clients are currently connected to. */
    linkedTo: () => [...faults.links].map(({ id }) => id),
    crash: (id: NodeId) => Effect.andThen(cluster.crash(id), endLinks(id)),
    /** Creates a client that closes with the scope. */
    client: Effect.fnUntraced(
      function*({ ids = cluster.ids, isRemote = false, keepsSpare = false, ...options }: Options = {}) {
        const capabilities = { canStream: true, canFallBack: false, keepsSpare }
        const service = { ...transport, capabilities, isRemote, nodes: ids.map(addressOf) }
        const layer = LockClient.layer(options).pipe(
          Layer.provide([Layer.succeed(ClientTransport, service), LeaseClock.layer]),
          Layer.provide(Layer.effect(MachineUptime, machineUptime(faults)))
        )
        return Context.get(yield* Layer.build(Layer.fresh(layer)), LockClient)
      }
    )
  }
})
