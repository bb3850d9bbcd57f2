/**
 * The shared implementation of the Effect and promise test clusters. It combines an in-memory node with the real
 * authorization and RPC stream code, and connects each client through a connection that the test controls.
 */
import { Clock, Context, Effect, Layer, References, Scope } from "effect"
import { SecureRandom } from "effect/crypto"
import type { Explanation } from "../api/ExplainAndHistorySchemas.ts"
import { layerDefaultLimits } from "../api/Limits.ts"
import type { LockView } from "../api/LockEndpoints.ts"
import type { InvalidRequest } from "../api/Problems.ts"
import type { EngineOptions } from "../client/ClientOptions.ts"
import { Client } from "../client/engine/Client.ts"
import { LeaseClock, MachineUptime } from "../client/LeaseClock.ts"
import { ClientTransport } from "../client/transport/ClientTransport.ts"
import { CurrentClientMemory } from "../net/ClientMemory.ts"
import type { EventLog, Position } from "../node/EventLog.ts"
import { RaftNode } from "../node/RaftNode.ts"
import { ClientStreams } from "../ports/rpc/ClientStreams.ts"
import { Guard } from "../server/access/AuthorizationGuard.ts"
import * as GuardedLocks from "../server/access/GuardedLocks.ts"
import { CurrentClientRegistry } from "../server/clients/ClientRegistry.ts"
import { ClusterStatus } from "../server/cluster/ClusterStatus.ts"
import { Events } from "../server/events/Events.ts"
import { PaceMillis } from "../server/events/FanOut.ts"
import { noIssuers, TokenVerifier } from "../server/identity/TokenVerifier.ts"
import * as ClusterLocks from "../server/locks/ClusterLocks.ts"
import { Locks } from "../server/locks/Locks.ts"
import { hashOf } from "../server/locks/SessionIds.ts"
import { layerTraffic } from "../server/metrics/TrafficCounters.ts"
import { ClientDrain, noDrain } from "../server/streams/ClientDrain.ts"
import { ClusterKeys } from "../transport/keys/ClusterKeys.ts"
import { HeldLocks } from "./HeldLocks.ts"
import * as MemoryNode from "./MemoryNode.ts"
import { ProcessPause } from "./ProcessPause.ts"
import { makeTransport, TestConnection } from "./TestConnection.ts"
import { TestKey } from "./TestKey.ts"

/** A client that has not started yet, with the controls for injecting faults into it. */
export interface ClientControls {
  readonly engine: Layer.Layer<Client, InvalidRequest>
  readonly connection: TestConnection
  readonly processPause: ProcessPause
  readonly held: HeldLocks
  readonly key: TestKey
}

export class MemoryCluster extends Context.Service<MemoryCluster, {
  readonly addClient: (options: EngineOptions) => ClientControls
  readonly get: (name: string) => Effect.Effect<LockView>
  /** Returns the state of a lock, including its waiters. */
  readonly explain: (name: string) => Effect.Effect<Explanation>
  /** Waits until the lock's state satisfies the condition, which is checked again after every event. */
  readonly until: (name: string, condition: (lock: Explanation) => boolean) => Effect.Effect<Explanation>
}>()("testing/MemoryCluster") {
  static readonly layer: Layer.Layer<MemoryCluster> = Layer.suspend(() =>
    Layer.provide(Layer.effect(MemoryCluster, make), services)
  )
}

// Session IDs need not be secret in tests, so they are deterministic.
const countedBytes = () => {
  let drawn = 0
  return SecureRandom.make((size) => {
    drawn += 1
    return new TextEncoder().encode(String(drawn).padEnd(size, "-")).slice(0, size)
  })
}

/** The lock service with authorization checks. Logging is off, because the program already gets permission errors. */
const guardedLocks = Layer.effect(Locks, GuardedLocks.make).pipe(
  Layer.provide(Guard.layer),
  Layer.provide([ClusterKeys.layerNone, layerTraffic]),
  Layer.provide(Layer.succeed(References.MinimumLogLevel, "None"))
)

/** Watchers receive events immediately, even if the test never advances its clock. */
const unpacedEvents = Layer.provide(Events.layer, Layer.succeed(PaceMillis, 0))

const services = Layer.mergeAll(Layer.provide(ClientStreams.layer, guardedLocks), unpacedEvents).pipe(
  Layer.provide(
    Layer.succeed(ClusterStatus, {
      status: Effect.succeed({
        nodeId: "test",
        state: "LEADER" as const,
        term: 1,
        leaderId: null,
        commitIndex: 0,
        lastApplied: 0,
        lastLogIndex: 0,
        members: [],
        uptimeMs: 0,
        version: ""
      }),
      unready: Effect.succeed(null),
      age: Effect.succeed(0),
      downgradeTarget: Effect.succeed(null)
    })
  ),
  Layer.provideMerge(ClusterLocks.layer),
  Layer.provideMerge(MemoryNode.layer),
  Layer.provide([layerDefaultLimits, Layer.succeed(ClientDrain, noDrain), Layer.succeed(TokenVerifier, noIssuers)]),
  Layer.provide([Layer.succeed(CurrentClientMemory, null), Layer.succeed(CurrentClientRegistry, null)]),
  Layer.provide(Layer.sync(SecureRandom.SecureRandom, countedBytes))
)

type EventSource = Pick<EventLog, "end" | "listen" | "read">

/** Repeats `read` after each lock event until the result satisfies the condition. The clock need not advance. */
const until = <A>(events: EventSource, read: Effect.Effect<A>, condition: (value: A) => boolean): Effect.Effect<A> =>
  Effect.suspend(() => {
    const retry = Effect.andThen(eventAfter(events, events.end), until(events, read, condition))
    return Effect.flatMap(read, (value) => condition(value) ? Effect.succeed(value) : retry)
  })

const eventAfter = (events: EventSource, position: Position): Effect.Effect<void> =>
  Effect.callback((resume) => {
    let unsubscribe: () => void = () => {}
    const listen = () => {
      if (events.read(position, 1).events.length > 0) resume(Effect.void)
      else unsubscribe = events.listen(listen)
    }
    listen()
    return Effect.sync(() => unsubscribe())
  })

const make = Effect.gen(function*() {
  const clock = yield* Clock.Clock
  const node = yield* RaftNode
  const locks = yield* Locks
  const streams = yield* ClientStreams
  const events = yield* Events
  /** Ends a session under both possible owners, since it may have been opened before the client got its access key. */
  const endSessionOf = ({ account }: TestKey): ConstructorParameters<typeof HeldLocks>[0] => (id) => {
    for (const owner of [null, account]) {
      node.propose((request) => ({ _tag: "EndSession", request, session: hashOf(id, owner) }), 0, () => {})
    }
  }
  const explain = (name: string) => Effect.orDie(locks.explain(name, "linearizable"))
  const scope = yield* Effect.scope
  let clients = 0
  return MemoryCluster.of({
    get: (name) => Effect.orDie(locks.get(name, "linearizable")),
    explain,
    until: (name, condition) => until(node.events, explain(name), condition),
    addClient: (options) => {
      const connection = new TestConnection()
      const processPause = new ProcessPause(clock, connection)
      const key = new TestKey(`client${clients += 1}`, node)
      const held = new HeldLocks(endSessionOf(key))
      const transport = makeTransport(connection, key.caller, streams, events)
      const skipSleeps = (skips: boolean) => Effect.sync(() => void (processPause.skipsSleeps = skips))
      // Work that outlasts its client is renewed on the test clock.
      const ownClock = Effect.acquireRelease(Effect.succeed(processPause.clock), () => skipSleeps(false))
      const watched = Effect.gen(function*() {
        const client = yield* Client
        yield* Scope.addFinalizer(scope, client.halt)
        // Runs before the client's own finalizer, whose remaining waits must not need the test clock.
        yield* Effect.addFinalizer(() => Effect.andThen(client.drain, skipSleeps(true)))
        return held.track(client)
      })
      const engine = Layer.effect(Client, watched).pipe(
        Layer.provide(Client.layer(options)),
        Layer.provide([Layer.succeed(ClientTransport, transport), LeaseClock.layer]),
        Layer.provide([Layer.succeed(MachineUptime, () => 0), Layer.effect(Clock.Clock, ownClock)])
      )
      return { engine, connection, processPause, held, key }
    }
  })
})
