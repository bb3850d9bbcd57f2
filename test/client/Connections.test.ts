/**
 * A client owns its connections and sessions while it changes nodes: none remains, whenever the client is closed.
 */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Redacted, Stream } from "effect"
import { TestClock } from "effect/testing"
import { SessionId } from "../../src/api/FieldSchemas.ts"
import { NotHolder } from "../../src/api/Problems.ts"
import type { Group, Operation, Outcome } from "../../src/api/rpc/StreamProtocol.ts"
import { Client } from "../../src/client/engine/Client.ts"
import { LeaseClock, MachineUptime } from "../../src/client/LeaseClock.ts"
import { fromEngine, LockClient } from "../../src/client/LockClient.ts"
import { clientFromEngine } from "../../src/client/promise/PromiseClient.ts"
import { ClientTransport } from "../../src/client/transport/ClientTransport.ts"

interface Behavior {
  /** The response time of the first connection, and of all later ones. */
  readonly millis: readonly [number, number]
  readonly rotatesToken?: boolean
  /** Whether the first node reports, with each response, that it is stopping. */
  readonly isDraining?: boolean
}

const unheld = { mode: null, permits: 1, holders: [], lockDelayLeftMs: 0, lastToken: null, queueLength: 0 }

const engineOn = (transport: ClientTransport["Service"]) =>
  Client.layer({}).pipe(
    Layer.provide([Layer.succeed(ClientTransport, transport), LeaseClock.layer]),
    Layer.provide(Layer.succeed(MachineUptime, () => 0))
  )

/** Nodes that grant every lock, and count the open connections and sessions. */
const makeNodes = ({ isDraining = false, millis, rotatesToken = false }: Behavior) => {
  const state = { dialed: 0, connections: 0, sessions: new Set<SessionId>(), requests: [] as Array<string> }
  const perform = ({ session }: Group, operation: Operation): Outcome => {
    const { _tag, id } = operation
    state.requests.push(_tag)
    if (_tag === "Acquire") return { _tag: "Granted", id, token: 1, expiresInMs: 15_000 }
    if (_tag === "Free") {
      // The lock was granted with token 1 after the client had read it.
      if ((operation.token ?? 1) === 1) return { _tag: "Freed", id, endsInMs: 0, alsoEnds: [] }
      return { _tag: "Failed", id, problem: new NotHolder({}) }
    }
    if (_tag === "Look") return { _tag: "Seen", id, lock: { ...unheld, name: "a" } }
    if (_tag === "EndSession") state.sessions.delete(session!)
    if (_tag !== "OpenSession") return { _tag: _tag === "RenewSession" ? "SessionRenewed" : "Pong", id }
    const opened = SessionId.make(Redacted.make(String(state.requests.length).padEnd(22, "-")))
    state.sessions.add(opened)
    return { _tag: "SessionOpened", id, session: opened }
  }
  const dial = Effect.acquireRelease(
    Effect.sync(() => state.connections++),
    () => Effect.sync(() => state.connections--)
  )
  const transport = ClientTransport.of({
    nodes: ["a", "b"],
    followsLeader: true,
    watch: () => Stream.unwrap(Effect.as(dial, Stream.concat(Stream.make({ event: "gap" } as never), Stream.never))),
    connect: Effect.fnUntraced(function*(address, onOutcomes) {
      const isFirst = ++state.dialed === 1
      const scope = yield* Effect.scope
      yield* Effect.andThen(dial, Effect.sleep(1))
      const send = Effect.fnUntraced(function*(groups: ReadonlyArray<Group>) {
        const outcomes = groups.flatMap((group) => group.operations.map((operation) => perform(group, operation)))
        if (isDraining && isFirst) outcomes.push({ _tag: "Leader", address: null, isDraining })
        yield* Effect.forkIn(Effect.delay(Effect.sync(() => onOutcomes(outcomes)), millis[isFirst ? 0 : 1]), scope)
      })
      const tokenReplaced = rotatesToken && isFirst ? Effect.sleep(1) : Effect.never
      return { address, send, ended: Effect.never, tokenReplaced }
    })
  })
  const engine = engineOn(transport)
  return { state, engine, layer: Layer.provide(fromEngine, engine) }
}

const work = Effect.flatMap(LockClient, (locks) => locks.withLock("a")(Effect.void))
const read = Effect.flatMap(LockClient, (locks) => locks.get("a"))

describe("A closed client", () => {
  it.effect.each(
    [
      { race: "a token rotation", program: work, millis: [3, 1], rotatesToken: true },
      { race: "a switch", program: read, millis: [900, 1] }
    ] as const
  )("no connection remains if the close races with $race", ({ program, ...behavior }) =>
    Effect.gen(function*() {
      for (const closeAt of [0, 1, 2, 3, 4, 6, 550, 551, 800]) {
        const { layer, state } = makeNodes(behavior)
        const fiber = yield* Effect.forkChild(Effect.provide(Effect.all([program]), layer))
        yield* TestClock.adjust(closeAt)
        yield* Effect.all([Fiber.interrupt(fiber), TestClock.adjust(1_100)], { concurrency: 2 })
        assert.strictEqual(state.connections, 0, `closed after ${closeAt} ms`)
        if (closeAt === 800) assert.strictEqual(state.dialed, 2)
      }
    }))

  it("close() ends a watch whose reader has stopped reading", async () => {
    const { engine, state } = makeNodes({ millis: [1, 1] })
    const client = await clientFromEngine(() => engine)
    const events = client.watch()[Symbol.asyncIterator]()
    assert.isFalse((await events.next()).done)
    await client.close()
    assert.deepStrictEqual([state.connections, (await events.next()).done], [0, true])
  })
})

describe("An open client", () => {
  it.effect.each(
    [
      { winner: "the original", millis: [1_500, 1_500] },
      { winner: "the copy", millis: [2_500, 10] }
    ] as const
  )("if $winner of a resent OpenSession wins, the other session is ended", ({ millis }) =>
    Effect.gen(function*() {
      const { layer, state } = makeNodes({ millis })
      const fiber = yield* Effect.forkChild(Effect.provide(Effect.andThen(work, Effect.sleep(10_000)), layer))
      yield* TestClock.adjust(9_000)
      const counts = [state.requests.filter((tag) => tag === "OpenSession").length, state.sessions.size]
      yield* Effect.andThen(TestClock.adjust(10_000), Fiber.join(fiber))
      assert.deepStrictEqual(counts, [2, 1])
    }))

  it.effect("a force-release of a lock without a holder does not end a later grant", () =>
    Effect.gen(function*() {
      const { layer, state } = makeNodes({ millis: [1, 1] })
      const locks = Context.get(yield* Layer.build(layer), LockClient)
      const freeing = yield* Effect.forkChild(Effect.flip(locks.free("a", { within: 0 })))
      yield* TestClock.adjust(50)
      assert.deepStrictEqual([(yield* Fiber.join(freeing))._tag, state.requests], ["NotHolder", ["Look", "Free"]])
    }))
})

it.effect.each([false, true])(
  "a holder replaces its connection only if the node is draining: %s",
  (isDraining) =>
    Effect.gen(function*() {
      const { layer, state } = makeNodes({ millis: [1, 1], isDraining })
      const hold = Effect.flatMap(LockClient, (locks) => locks.withLock("a")(Effect.never))
      const fiber = yield* Effect.forkChild(Effect.provide(hold, layer))
      yield* TestClock.adjust(1_000)
      const { connections, dialed } = state
      yield* Effect.all([Fiber.interrupt(fiber), TestClock.adjust(5_000)], { concurrency: 2 })
      assert.deepStrictEqual([dialed, connections], [isDraining ? 2 : 1, 1])
    })
)

it.effect.each([["1 second", 3], ["1 minute", 2]] as const)(
  "while no address responds, an acquire with a wait of %s causes %i dials",
  ([wait, expected]) =>
    Effect.gen(function*() {
      let dials = 0
      const transport = ClientTransport.of({
        nodes: ["a", "b", "c"],
        followsLeader: false,
        watch: () => Stream.never,
        connect: () => Effect.andThen(Effect.sync(() => dials++), Effect.never)
      })
      const acquire = Effect.flatMap(LockClient, (locks) => locks.withLock("a", { wait })(Effect.void))
      yield* Effect.forkChild(Effect.provide(acquire, Layer.provide(fromEngine, engineOn(transport))))
      yield* TestClock.adjust(950)
      assert.strictEqual(dials, expected)
      yield* TestClock.adjust("2 minutes")
    })
)
