/** The driver of the acquire window, against scripted nodes that report an admission queue. */
import { assert, it } from "@effect/vitest"
import { type Duration, Effect, Exit, Fiber, FiberSet, Schema, Scope } from "effect"
import { OutcomeUnknown, Overloaded, Unauthenticated } from "../../../src/api/Problems.ts"
import { Problem } from "../../../src/api/rpc/StreamProtocol.ts"
import type { AcquireOptions } from "../../../src/client/AcquireOptions.ts"
import { constants } from "../../../src/client/window/AcquireWindow.ts"
import { pass, type Request, ScriptedNodes } from "./ScriptedNodes.ts"

const { sizeInitial: initial, sizeMin: min } = constants

const problems = {
  overloaded: Schema.encodeSync(Problem)(new Overloaded({ limit: "load" })),
  account: Schema.encodeSync(Problem)(new Overloaded({ limit: "account" })),
  revoked: Schema.encodeSync(Problem)(new Unauthenticated({ detail: "", keyKnown: true })),
  "outcome-unknown": Schema.encodeSync(Problem)(new OutcomeUnknown({}))
}

/** Lets the fibers run while the clock stands still. */
const settle = Effect.replicateEffect(Effect.yieldNow, 200, { discard: true })

const nextPing = Effect.andThen(pass(1_100), settle)

const namesOf = (count: number) => Array.from({ length: count }, (_, index) => `lock${index}`)

/**
 * The node responds to an acquire only in `respond`. If it is congested, it reports the others as queued. That pong
 * takes a millisecond, because the client would otherwise keep pinging while the clock stands still.
 */
const setup = Effect.fnUntraced(function*(isCongested: boolean) {
  const nodes = new ScriptedNodes()
  const state = { isCongested, opensSessions: true, pings: 0 }
  const sent: Array<string> = []
  const queue: Array<Request> = []
  const results = new Map<string, string>()
  const fork = yield* FiberSet.makeRuntime()
  const scope = yield* Scope.fork(yield* Effect.scope)
  const client = yield* Scope.provide(nodes.client(["node1"], { spare: false, ttl: "1 minute" }), scope)
  yield* Effect.scoped(client.acquire("opens the session"))
  nodes.intercept = (request) => {
    const { id, name, op } = request
    if (op === "ping") state.pings += 1
    if (op === "ping" && state.isCongested) {
      const [{ push }, queued] = [nodes.peer, queue.length]
      fork(Effect.delay(Effect.sync(() => push({ id, status: 204, queued })), 1))
      return []
    }
    if (op === "open" && !state.opensSessions) return []
    if (op !== "acquire") return undefined
    sent.push(name!)
    queue.push(request)
    return []
  }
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
  return { client, nodes, state, sent, queue, results, start, respond, close: Scope.close(scope, Exit.void) }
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

it.effect("a first burst of 100 is sent after one pong", () =>
  Effect.gen(function*() {
    const { sent, start, state } = yield* setup(false)
    yield* start(namesOf(100))
    assert.deepStrictEqual([sent.length, state.pings], [100, 1])
  }))

it.effect("while the node reports a queue, the window shrinks and the pings back off", () =>
  Effect.gen(function*() {
    const { respond, sent, start, state } = yield* setup(true)
    yield* start(namesOf(1_000))
    yield* pass(3_000)
    assert.lengthOf(sent, initial)
    assert.isAtMost(state.pings, 16)
    yield* respond(initial)
    assert.deepStrictEqual(sent, namesOf(initial + initial / 2))
    state.isCongested = false
    yield* nextPing
    assert.deepStrictEqual(sent, namesOf(1_000))
  }))

it.effect("under a frozen clock, an acquire is sent behind waiters for which the node has reported a queue", () =>
  Effect.gen(function*() {
    const { nodes, sent, start } = yield* setup(false)
    const { intercept } = nodes
    const queued = [0, initial, initial, initial]
    nodes.intercept = (request) =>
      request.op === "ping" ? [{ id: request.id, status: 204, queued: queued.shift() }] : intercept(request)
    yield* start([...namesOf(300), "free"])
    assert.deepStrictEqual([sent.at(-1), queued], ["free", []])
  }))

it.effect("a ping does not confirm the acquires that wait for their session", () =>
  Effect.gen(function*() {
    const { nodes, sent, start, state } = yield* setup(true)
    state.opensSessions = false
    yield* start(namesOf(1_000), { ttl: "2 minutes" })
    yield* pass(1_200)
    const { id } = nodes.peer.messages.flat().findLast(({ op }) => op === "open")!
    nodes.peer.push({ id, status: 201, session: "session" })
    yield* settle
    assert.lengthOf(sent, constants.sizeHealthy)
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

it.effect("a held-back wait is sent at its limit with a minimal wait, and can obtain its lock", () =>
  Effect.gen(function*() {
    const { queue, respond, results, sent, start } = yield* setup(true)
    yield* start(namesOf(initial))
    yield* start(["last"], { wait: "1 second" })
    yield* pass(950)
    assert.notInclude(sent, "last")
    yield* Effect.andThen(pass(50), settle)
    assert.include(queue.at(-1), { name: "last", waitMs: 1 })
    yield* respond(initial + 1)
    assert.strictEqual(results.get("last"), "Granted")
  }))

it.effect.each([["Overloaded", true], ["Unavailable", false]] as const)(
  "a held-back short wait that gets no response fails as %s if congestion is %s",
  ([error, isCongested]) =>
    Effect.gen(function*() {
      const { results, sent, start, state } = yield* setup(true)
      yield* start(namesOf(initial))
      yield* start(["last"], { wait: "100 millis" })
      yield* Effect.andThen(pass(500), settle)
      assert.include(sent, "last")
      state.isCongested = isCongested
      yield* Effect.andThen(pass(700), settle)
      assert.strictEqual(results.get("last"), error)
    })
)

it.effect.each([["3 seconds", 3_000], [0, 8_000]] as const)(
  "under a lasting overload, a held-back acquire with a wait of %s fails as overloaded after %i ms",
  ([wait, millis]) =>
    Effect.gen(function*() {
      const { results, sent, start } = yield* setup(true)
      yield* start(namesOf(initial))
      yield* start(["last"], { wait })
      yield* pass(millis - 50)
      assert.isUndefined(results.get("last"))
      yield* Effect.andThen(pass(50), settle)
      assert.strictEqual(results.get("last"), "Overloaded")
      assert.notInclude(sent, "last")
    })
)

it.effect("without a leader, a held-back wait is sent at its limit although the congestion has lasted", () =>
  Effect.gen(function*() {
    const { nodes: { limits, ...nodes }, sent, start } = yield* setup(true)
    yield* start(namesOf(initial))
    yield* start(["last"], { wait: "3 seconds" })
    for (const { push } of nodes.peers) push({ event: "node", nodeId: "node1", leaderId: null, ready: true, limits })
    yield* Effect.andThen(pass(3_000), settle)
    assert.include(sent, "last")
  }))

it.effect("without a connection, a held-back wait fails as unavailable at its deadline", () =>
  Effect.gen(function*() {
    const { close, nodes, results, start } = yield* setup(true)
    yield* start(namesOf(initial))
    yield* start(["last"], { wait: "3 seconds" })
    yield* pass(2_500)
    nodes.handshake = "hangs"
    nodes.onHttp = () => false
    nodes.peer.close()
    yield* pass(450)
    assert.isUndefined(results.get("last"))
    yield* pass(100)
    assert.strictEqual(results.get("last"), "Unavailable")
    yield* Effect.andThen(Effect.forkChild(close), pass(2_000))
  }))

it.effect.each([["withLocks", undefined], ["withLocks", []], ["withLock", undefined], ["withLock", []]] as const)(
  "the second lock of %s with `holding` %j starts before the backlog, but only when the window has space",
  ([method, holding]) =>
    Effect.gen(function*() {
      const { client, respond, sent, start } = yield* setup(true)
      const options = holding === undefined ? {} : { holding }
      yield* Effect.forkChild(
        method === "withLocks"
          ? client.withLocks(["a", "b"], options)(Effect.void)
          : client.withLock("a")(client.withLock("b", options)(Effect.void))
      )
      yield* Effect.andThen(settle, start(namesOf(100)))
      yield* respond(1)
      assert.notInclude(sent, "b")
      yield* respond(1)
      assert.strictEqual(sent.at(-1), "b")
    })
)

it.effect.each([["overloaded", min], ["account", initial]] as const)(
  "after the rejection %s, the window holds %i acquires",
  ([problem, size]) =>
    Effect.gen(function*() {
      const { respond, sent, start } = yield* setup(true)
      yield* Effect.andThen(start(["rejected"]), respond(1, problems[problem]))
      yield* start(namesOf(100))
      assert.lengthOf(sent, size)
    })
)

it.effect.each([["account", true], ["overloaded", false]] as const)(
  "opens are rejected for the limit %s; an acquire in another session is sent: %s",
  ([problem, isSent]) =>
    Effect.gen(function*() {
      const { close, nodes, sent, start } = yield* setup(false)
      const { intercept } = nodes
      nodes.intercept = (each) => each.op === "open" ? [{ id: each.id, ...problems[problem] }] : intercept(each)
      yield* start(namesOf(300), { ttl: "2 minutes" })
      yield* start(["last"])
      assert.strictEqual(sent.includes("last"), isSent)
      yield* Effect.andThen(Effect.forkChild(close), pass(6_000))
    })
)

it.effect("a final rejection of the credentials fails the whole backlog, which is never sent", () =>
  Effect.gen(function*() {
    const { respond, results, sent, start } = yield* setup(true)
    yield* start(namesOf(1_000))
    yield* respond(initial, problems.revoked)
    assert.deepStrictEqual([...results.values()], Array(1_000).fill("Unauthenticated"))
    assert.notInclude(sent, `lock${initial}`)
  }))

it.effect("held-back and failed acquires are reported to the node", () =>
  Effect.gen(function*() {
    const { nodes, start } = yield* setup(true)
    yield* start(namesOf(initial))
    yield* start(["a", "b"], { wait: "2500 millis" })
    yield* pass(6_000)
    const reports = nodes.peer.messages.flat().filter((request) => "heldBack" in request)
    assert.deepStrictEqual(reports.map(({ failed, heldBack }) => [heldBack, failed]), [[2, 0], [2, 0], [0, 2]])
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
    // An idle session first awaits a pong.
    yield* Effect.andThen(pass(50), settle)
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
      const fork = yield* FiberSet.makeRuntime()
      nodes.intercept = ({ id, op }) => {
        if (op === "ping" && hasQueue) {
          const pong = () => nodes.peers.forEach(({ push }) => push({ id, status: 204, queued: initial }))
          fork(Effect.delay(Effect.sync(pong), 1))
          return []
        }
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
