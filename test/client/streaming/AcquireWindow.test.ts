/** Flow control for bursts of acquires, against scripted nodes that report an admission queue. */
import { assert, it } from "@effect/vitest"
import { type Duration, Effect, Exit, Fiber, Schema, Scope } from "effect"
import { OutcomeUnknown, Overloaded } from "../../../src/api/Problems.ts"
import { Problem } from "../../../src/api/rpc/StreamProtocol.ts"
import type { AcquireOptions } from "../../../src/client/AcquireOptions.ts"
import { windowSize } from "../../../src/client/engine/AcquireWindow.ts"
import { pass, type Request, ScriptedNodes } from "./ScriptedNodes.ts"

const { initial, min, retained } = windowSize

const problems = {
  overloaded: Schema.encodeSync(Problem)(new Overloaded({})),
  "outcome-unknown": Schema.encodeSync(Problem)(new OutcomeUnknown({}))
}

/** Lets the fibers run while the clock stands still. */
const settle = Effect.replicateEffect(Effect.yieldNow, 200, { discard: true })

const nextPing = Effect.andThen(pass(900), settle)

const namesOf = (count: number) => Array.from({ length: count }, (_, index) => `lock${index}`)

/** The node responds to an acquire only in `respond`. If it is congested, it reports the others as queued. */
const setup = Effect.fnUntraced(function*(isCongested: boolean) {
  const nodes = new ScriptedNodes()
  const state = { isCongested, opensSessions: true, pings: 0 }
  const sent: Array<string> = []
  const queue: Array<Request> = []
  const results = new Map<string, string>()
  nodes.intercept = (request) => {
    const { id, name, op } = request
    if (op === "ping") state.pings += 1
    if (op === "ping" && state.isCongested) return [{ id, status: 204, queued: queue.length }]
    if (op === "open" && !state.opensSessions) return []
    if (op !== "acquire") return undefined
    sent.push(name!)
    queue.push(request)
    return []
  }
  const scope = yield* Scope.fork(yield* Effect.scope)
  const client = yield* Scope.provide(nodes.client(["node1"], { spare: false, ttl: "1 minute" }), scope)
  const acquire = (name: string, options?: AcquireOptions<Duration.Input>) =>
    Effect.match(client.acquire(name, options), {
      onSuccess: () => results.set(name, "Granted"),
      onFailure: ({ _tag }) => results.set(name, _tag)
    })
  const start = (names: ReadonlyArray<string>, options?: AcquireOptions<Duration.Input>) =>
    Effect.tap(Effect.forEach(names, (name) => Effect.forkChild(acquire(name, options))), settle)
  const respond = (count: number, response: object = { status: 200, token: 1, expiresInMs: 60_000 }) =>
    Effect.suspend(() => {
      for (const { id } of queue.splice(0, count)) nodes.peer.push({ id, ...response })
      return settle
    })
  return { nodes, state, sent, queue, results, start, respond, close: Scope.close(scope, Exit.void) }
})

it.effect("a burst that fits in the window needs no ping", () =>
  Effect.gen(function*() {
    const { sent, start, state } = yield* setup(true)
    yield* start(namesOf(initial))
    assert.deepStrictEqual([sent.length, state.pings], [initial, 0])
  }))

it.effect("if the node reports no queue, all waits are sent in order while the clock stands still", () =>
  Effect.gen(function*() {
    const { sent, start } = yield* setup(false)
    yield* start(namesOf(1_000))
    assert.deepStrictEqual(sent, namesOf(1_000))
  }))

it.effect("while the node reports a queue, the window shrinks and the pings back off", () =>
  Effect.gen(function*() {
    const { respond, sent, start, state } = yield* setup(true)
    yield* start(namesOf(1_000))
    yield* pass(3_000)
    assert.lengthOf(sent, initial)
    assert.isAtMost(state.pings, 8)
    yield* respond(initial)
    assert.deepStrictEqual(sent, namesOf(initial + min))
    state.isCongested = false
    yield* nextPing
    assert.deepStrictEqual(sent, namesOf(1_000))
  }))

it.effect("after a reported queue has emptied, the window grows in steps instead of doubling", () =>
  Effect.gen(function*() {
    const { nodes, start, state } = yield* setup(true)
    yield* start(namesOf(initial + 9 * min))
    yield* pass(500)
    state.isCongested = false
    nodes.peer.messages.length = 0
    yield* nextPing
    const counts = nodes.peer.messages.map((message) => message.filter(({ op }) => op === "acquire").length)
    assert.deepStrictEqual(counts.filter(Boolean), [2 * min, 3 * min, 4 * min])
  }))

it.effect.each([[retained, 5_000, false], [3 * retained, 5_000, true], [2 * retained, 600, false]] as const)(
  "bursts of %i acquires are %i ms apart; the window has to grow again: %s",
  ([count, intervalMillis, growsAgain]) =>
    Effect.gen(function*() {
      const { respond, start, state } = yield* setup(false)
      for (const round of "abcd") {
        state.pings = 0
        yield* start(namesOf(count).map((name) => round + name))
        yield* Effect.andThen(respond(count), pass(intervalMillis))
      }
      assert.strictEqual(state.pings > 0, growsAgain)
    })
)

it.effect("an acquire after a window full of old waiters needs no ping", () =>
  Effect.gen(function*() {
    const { sent, start, state } = yield* setup(false)
    yield* Effect.andThen(start(namesOf(initial)), pass(1_000))
    state.pings = 0
    yield* start(["single"])
    assert.deepStrictEqual([sent.at(-1), state.pings], ["single", 0])
  }))

it.effect("a ping does not confirm the acquires that wait for their session", () =>
  Effect.gen(function*() {
    const { nodes, sent, start, state } = yield* setup(true)
    state.opensSessions = false
    yield* start(namesOf(1_000))
    yield* pass(200)
    const { id } = nodes.peer.messages.flat().find(({ op }) => op === "open")!
    nodes.peer.push({ id, status: 201, session: "session" })
    yield* settle
    assert.lengthOf(sent, initial)
  }))

it.effect("after a switch, only the window is resent, and the backlog then drains", () =>
  Effect.gen(function*() {
    const { nodes, queue, sent, start, state } = yield* setup(true)
    yield* start(namesOf(1_000))
    sent.length = queue.length = 0
    nodes.peer.close()
    yield* pass(1_000)
    assert.deepStrictEqual(sent, namesOf(initial))
    state.isCongested = false
    yield* nextPing
    assert.deepStrictEqual(sent, namesOf(1_000))
  }))

it.effect("after the fallback to plain HTTP, no acquire is held back", () =>
  Effect.gen(function*() {
    const { nodes, results, start } = yield* setup(true)
    yield* start(namesOf(300))
    nodes.handshake = "refused"
    nodes.peer.close()
    yield* pass(5_000)
    assert.strictEqual(results.size, 300)
    assert.notInclude(nodes.httpRequests.map(({ op }) => op), "ping")
  }))

const conditions = {
  Overloaded: () => {},
  NoLeader: ({ limits, peer }: ScriptedNodes) =>
    peer.push({ event: "node", nodeId: "node1", leaderId: null, ready: true, limits }),
  Unavailable: (nodes: ScriptedNodes) => {
    nodes.handshake = "hangs"
    nodes.onHttp = () => false
    nodes.peer.close()
  }
}

it.effect.each(["Overloaded", "NoLeader", "Unavailable"] as const)(
  "a held-back acquire fails with the cluster's condition, %s, at its deadline",
  (error) =>
    Effect.gen(function*() {
      const { close, nodes, results, sent, start } = yield* setup(true)
      yield* start(namesOf(initial))
      yield* start(["last"], { wait: "1 second" })
      conditions[error](nodes)
      yield* pass(950)
      assert.isUndefined(results.get("last"))
      yield* pass(50)
      assert.strictEqual(results.get("last"), error)
      assert.notInclude(sent, "last")
      yield* Effect.andThen(Effect.forkChild(close), pass(2_000))
    })
)

it.effect("under overload, an acquire that is close to its deadline starts after a newer one", () =>
  Effect.gen(function*() {
    const { respond, sent, start } = yield* setup(true)
    yield* start(namesOf(initial))
    yield* start(["late"], { wait: "2 seconds" })
    yield* start(["early"], { wait: "5 seconds" })
    yield* pass(1_100)
    yield* respond(initial)
    assert.deepStrictEqual(sent.slice(initial), ["early", "late"])
  }))

it.effect("a held-back acquire that is canceled is never sent", () =>
  Effect.gen(function*() {
    const { respond, sent, start } = yield* setup(true)
    const fibers = yield* start([...namesOf(initial), "canceled", "kept"])
    yield* Fiber.interrupt(fibers[initial]!)
    yield* respond(initial)
    assert.deepStrictEqual(sent.slice(initial), ["kept"])
  }))

it.effect("closing the client fails its held-back acquires", () =>
  Effect.gen(function*() {
    const { close, results, sent, start } = yield* setup(true)
    yield* start(namesOf(1_000))
    yield* Effect.andThen(close, settle)
    assert.deepStrictEqual([...results.values()], Array(1_000).fill("Unavailable"))
    assert.lengthOf(sent, initial)
  }))

it.effect("an acquire whose owner already awaits the lock shares that grant, although the window is full", () =>
  Effect.gen(function*() {
    const { respond, start } = yield* setup(true)
    const fibers = yield* start(["shared", ...namesOf(300), "shared"], { owner: "worker" })
    yield* respond(1)
    assert.isDefined(fibers.at(-1)!.pollUnsafe())
  }))

it.effect.each([["overloaded", 0], ["outcome-unknown", 1]] as const)(
  "an acquire that is canceled after %s and then overloaded sends %i withdrawals",
  ([first, withdrawals]) =>
    Effect.gen(function*() {
      const { respond, sent, start } = yield* setup(false)
      const fibers = yield* start(["a"])
      yield* respond(1, problems[first])
      yield* pass(1_600)
      yield* respond(1, problems.overloaded)
      assert.lengthOf(sent, 2)
      yield* Effect.andThen(Fiber.interruptAll(fibers), settle)
      assert.lengthOf(sent, 2 + withdrawals)
    })
)

it.effect("an acquire that is canceled after overloaded is withdrawn if an older attempt had no response", () =>
  Effect.gen(function*() {
    const { nodes, respond, sent, start } = yield* setup(false)
    const fibers = yield* start(["a"])
    nodes.peer.close()
    yield* pass(1_000)
    yield* respond(2, problems.overloaded)
    yield* Effect.andThen(Fiber.interruptAll(fibers), settle)
    assert.lengthOf(sent, 3)
  }))

it.effect.each([[true, false], [false, true]])(
  "a request is unanswered for two seconds, and the node reports a queue: %s; the client sends it to another node: %s",
  ([hasQueue, isResent]) =>
    Effect.gen(function*() {
      const nodes = new ScriptedNodes()
      let attempts = 0
      nodes.intercept = ({ id, op }) => {
        if (op === "ping" && hasQueue) return [{ id, status: 204, queued: initial }]
        if (op === "get") attempts += 1
        return op === "acquire" || op === "get" ? [] : undefined
      }
      const client = yield* nodes.client(["node1", "node2"], { ttl: "1 minute" })
      for (const name of namesOf(2 * initial)) yield* Effect.forkChild(client.acquire(name))
      yield* Effect.forkChild(client.get("a"))
      yield* pass(2_000)
      assert.strictEqual(attempts > 1, isResent)
    })
)
