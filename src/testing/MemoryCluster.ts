/**
 * What both faces of a cluster for tests are made of: a node in memory, the guard and the conversations of a real one,
 * and for each client an engine over a wire that the test can cut.
 */
import { Clock, Context, Effect, Layer, References } from "effect"
import { SecureRandom } from "effect/crypto"
import { layerDefaultLimits } from "../api/Limits.ts"
import type { Explanation } from "../api/LockInsight.ts"
import type { LockView } from "../api/Locks.ts"
import type { InvalidRequest } from "../api/Problems.ts"
import type { EngineOptions } from "../client/ClientOptions.ts"
import { Client } from "../client/engine/Client.ts"
import { LeaseClock, MachineUptime } from "../client/LeaseClock.ts"
import { ClientTransport } from "../client/transport/ClientTransport.ts"
import { ClusterKeys } from "../node/keys/ClusterKeys.ts"
import { RaftNode } from "../node/RaftNode.ts"
import { Guard } from "../server/access/Guard.ts"
import * as GuardedLocks from "../server/access/GuardedLocks.ts"
import { hashOf } from "../server/cluster/SessionIds.ts"
import { ClusterStatus } from "../server/ClusterStatus.ts"
import { Events } from "../server/Events.ts"
import { PaceMillis } from "../server/events/Rounds.ts"
import { Locks } from "../server/Locks.ts"
import * as LocksCluster from "../server/LocksCluster.ts"
import { layerTraffic } from "../server/metrics/Traffic.ts"
import { Conversations } from "../server/rpc/Conversations.ts"
import { HeldLocks } from "./HeldLocks.ts"
import * as MemoryNode from "./MemoryNode.ts"
import { ProcessPause } from "./ProcessPause.ts"
import { makeTransport, TestConnection } from "./TestConnection.ts"
import { TestKey } from "./TestKey.ts"
import { until } from "./Until.ts"

/** A client that is not started yet, and all by which a test can disturb it. */
export interface Seat {
  readonly engine: Layer.Layer<Client, InvalidRequest>
  readonly wire: TestConnection
  readonly standstill: ProcessPause
  readonly held: HeldLocks
  readonly key: TestKey
}

export class MemoryCluster extends Context.Service<MemoryCluster, {
  readonly seat: (options: EngineOptions) => Seat
  readonly get: (name: string) => Effect.Effect<LockView>
  /** The same with those who wait. */
  readonly explain: (name: string) => Effect.Effect<Explanation>
  /** The state of the lock as soon as it is so. The condition is asked again after each change in the cluster. */
  readonly until: (name: string, isSo: (lock: Explanation) => boolean) => Effect.Effect<Explanation>
}>()("testing/MemoryCluster") {
  static readonly layer: Layer.Layer<MemoryCluster> = Layer.suspend(() =>
    Layer.provide(Layer.effect(MemoryCluster, make), services)
  )
}

// In tests the ids of sessions need not be secret. They are the same in each run.
const countedBytes = () => {
  let drawn = 0
  return SecureRandom.make((size) => {
    drawn += 1
    return new TextEncoder().encode(String(drawn).padEnd(size, "-")).slice(0, size)
  })
}

/** What clients get. Refusals are for their programs, and not for the log of a test. */
const guardedLocks = Layer.effect(Locks, GuardedLocks.make).pipe(
  Layer.provide(Guard.layer),
  Layer.provide([ClusterKeys.layerNone, layerTraffic]),
  Layer.provide(Layer.succeed(References.MinimumLogLevel, "None"))
)

/** Watchers hear everything at once, even if a test never moves its clock. */
const unpacedEvents = Layer.provide(Events.layer, Layer.succeed(PaceMillis, 0))

const services = Layer.mergeAll(Layer.provide(Conversations.layer, guardedLocks), unpacedEvents).pipe(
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
      goesBackTo: Effect.succeed(null)
    })
  ),
  Layer.provideMerge(LocksCluster.layer),
  Layer.provideMerge(MemoryNode.layer),
  Layer.provide(layerDefaultLimits),
  Layer.provide(Layer.sync(SecureRandom.SecureRandom, countedBytes))
)

const make = Effect.gen(function*() {
  const clock = yield* Clock.Clock
  const node = yield* RaftNode
  const locks = yield* Locks
  const conversations = yield* Conversations
  const events = yield* Events
  /** A session may be older than the key of its client. */
  const endSessionOf = ({ account }: TestKey): ConstructorParameters<typeof HeldLocks>[0] => (id) => {
    for (const owner of [null, account]) {
      node.propose((request) => ({ _tag: "EndSession", request, session: hashOf(id, owner) }), 0, () => {})
    }
  }
  const explain = (name: string) => Effect.orDie(locks.explain(name, "linearizable"))
  let clients = 0
  return MemoryCluster.of({
    get: (name) => Effect.orDie(locks.get(name, "linearizable")),
    explain,
    until: (name, isSo) => until(node.events, explain(name), isSo),
    seat: (options) => {
      const wire = new TestConnection()
      const standstill = new ProcessPause(clock, wire)
      const key = new TestKey(`client${clients += 1}`, node)
      const held = new HeldLocks(endSessionOf(key))
      const transport = makeTransport(wire, key.caller, conversations, events)
      const watched = Effect.gen(function*() {
        const client = yield* Client
        // Runs before the client's own finalizer, whose remaining waits must not need the test clock.
        yield* Effect.addFinalizer(() => Effect.andThen(client.drain, Effect.sync(() => standstill.end())))
        return held.watching(client)
      })
      const engine = Layer.effect(Client, watched).pipe(
        Layer.provide(Client.layer(options)),
        Layer.provide([Layer.succeed(ClientTransport, transport), LeaseClock.layer]),
        Layer.provide([Layer.succeed(MachineUptime, () => 0), Layer.succeed(Clock.Clock, standstill.clock)])
      )
      return { engine, wire, standstill, held, key }
    }
  })
})
