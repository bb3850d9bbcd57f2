/** An idle session ends with its connection, so that two copies of a process share no session and no grant. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Scope } from "effect"
import { kind } from "../../../src/api/ProblemKinds.ts"
import type { LockOptions } from "../../../src/index.ts"
import { pass, type Request, ScriptedNodes } from "./ScriptedNodes.ts"

/** Starts a client whose first session has just become idle. */
const setup = Effect.fnUntraced(function*(nodes: ScriptedNodes = new ScriptedNodes(), options: LockOptions = {}) {
  const sent: Array<Request> = []
  nodes.intercept = (request) => void sent.push(request)
  const client = yield* nodes.client(["node1"], { spare: false })
  const cycle = (more: LockOptions = {}) =>
    Effect.andThen(
      Effect.forkChild(Effect.scoped(client.acquire("a", { ...options, ...more }))),
      (fiber) =>
        Effect.andThen(Effect.repeat(pass(50), { until: () => fiber.pollUnsafe() !== undefined }), Fiber.join(fiber))
    )
  yield* cycle()
  const sessionsOf = (op: string) =>
    [...sent, ...nodes.httpRequests].filter((request) => request.op === op).map(({ session }) => session)
  return { client, cycle, nodes, sent, sessionsOf }
})

it.effect("an idle session is reused while its connection lasts", () =>
  Effect.gen(function*() {
    const { cycle, sessionsOf } = yield* setup()
    yield* Effect.andThen(pass(20_000), cycle())
    assert.deepStrictEqual(sessionsOf("acquire"), ["session1", "session1"])
  }))

it.effect("after its connection has ended, an idle session is neither used, renewed nor ended", () =>
  Effect.gen(function*() {
    const { cycle, nodes, sent } = yield* setup()
    sent.length = 0
    nodes.peer.close()
    yield* Effect.andThen(pass(3_000), cycle())
    assert.deepStrictEqual(new Set(sent.flatMap(({ session }) => session ?? [])), new Set(["session2"]))
  }))

it.effect("a session with a lock outlasts its connection", () =>
  Effect.gen(function*() {
    const { client, nodes } = yield* setup()
    const lock = yield* client.acquire("b")
    nodes.peer.close()
    yield* pass(20_000)
    assert.strictEqual(yield* lock.state, "held")
  }))

/** Closes the connection at its next request, which gets no response. */
const breakConnection = (nodes: ScriptedNodes, isBrokenBy: (request: Request) => boolean = () => true) => {
  const { intercept } = nodes
  nodes.intercept = (request) => {
    if (!isBrokenBy(request)) return []
    nodes.intercept = intercept
    nodes.peer.close()
    return []
  }
}

const isAcquire = ({ op }: Request): boolean => op === "acquire"

const operationsOf = (messages: ReadonlyArray<ReadonlyArray<Request>>) =>
  messages.map((message) => message.map(({ op }) => op).join(" "))

it.effect.each(
  [
    [{}, ["ping acquire", "release"]],
    [{ wait: 0 }, ["ping acquire", "release"]],
    [{ owner: "me" }, ["ping", "acquire", "release"]]
  ] as const
)(
  "after a silence, an acquire takes one round trip, and two with an explicit owner: %j",
  ([options, messages]) =>
    Effect.gen(function*() {
      const { cycle, nodes } = yield* setup()
      yield* pass(500)
      nodes.peer.messages.length = 0
      yield* cycle(options)
      assert.deepStrictEqual(operationsOf(nodes.peer.messages), [...messages])
    })
)

it.effect("after a silence, a wait is sent once, and further acquires follow the pong", () =>
  Effect.gen(function*() {
    const { client, nodes } = yield* setup()
    yield* pass(500)
    nodes.peer.messages.length = 0
    yield* Effect.forkChild(Effect.all([client.acquire("busy"), client.acquire("b")], { concurrency: 2 }))
    yield* pass(200)
    const names = nodes.peer.messages.map((message) => message.map(({ name, op }) => name ?? op))
    assert.deepStrictEqual(names, [["ping", "busy"], ["b"]])
  }))

it.effect("a grant that overtakes the pong outlasts its connection", () =>
  Effect.gen(function*() {
    const { client, nodes } = yield* setup()
    yield* pass(500)
    nodes.intercept = ({ op }) => op === "ping" ? [] : undefined
    const lock = yield* client.acquire("b")
    nodes.peer.close()
    yield* pass(20_000)
    assert.strictEqual(yield* lock.state, "held")
  }))

it.effect("if the connection turns out to be dead, an acquire with an explicit owner uses only a new session", () =>
  Effect.gen(function*() {
    const { cycle, nodes, sessionsOf } = yield* setup()
    breakConnection(nodes)
    yield* cycle({ owner: "me" })
    assert.deepStrictEqual(sessionsOf("acquire"), ["session1", "session2"])
  }))

it.effect("if the connection turns out to be dead, the acquire is withdrawn, and repeated in a new session", () =>
  Effect.gen(function*() {
    const { client, nodes, sent } = yield* setup()
    yield* pass(500)
    const { peer } = nodes
    sent.length = 0
    breakConnection(nodes, isAcquire)
    const acquiring = yield* Effect.forkChild(client.acquire("a"))
    yield* pass(20_000)
    const { owner, seq } = peer.messages.flat().findLast(isAcquire)!
    const inOldSession = sent.filter(({ session }) => session === "session1")
    assert.containSubset(inOldSession, [{ op: "acquire", owner, seq, waitMs: 0 }, { op: "release", owner }])
    assert.lengthOf(inOldSession, 2)
    const { id } = sent.find((request) => isAcquire(request) && request.session === "session2")!
    assert.strictEqual(yield* (yield* Fiber.join(acquiring)).token, id)
  }))

it.effect("an acquire that does not wait is not rejected because of its own grant in the dropped session", () =>
  Effect.gen(function*() {
    const { cycle, nodes, sent } = yield* setup()
    yield* pass(500)
    sent.length = 0
    const held = { ...kind("lock-held"), detail: "", holders: [], queueLength: 0, lockDelayLeftMs: 0 }
    let isReleased = false
    nodes.intercept = (request) => {
      sent.push(request)
      if (request.session === "session1") return request.op === "release" ? [] : undefined
      return isAcquire(request) && !isReleased ? [{ id: request.id, ...held }] : undefined
    }
    breakConnection(nodes, isAcquire)
    const acquiring = yield* Effect.forkChild(cycle({ wait: 0 }))
    yield* pass(200)
    assert.isUndefined(acquiring.pollUnsafe())
    isReleased = true
    nodes.peer.push({ id: sent.find(({ op }) => op === "release")!.id, status: 200, released: true })
    yield* Fiber.join(acquiring)
    const sessions = sent.filter(isAcquire).map(({ session }) => session)
    assert.deepStrictEqual(sessions, ["session1", "session2", "session2"])
  }))

it.effect("if a copy of the process has used the sequence number, the client leaves the session to that copy", () =>
  Effect.gen(function*() {
    const { cycle, nodes, sent } = yield* setup()
    yield* pass(500)
    sent.length = 0
    nodes.intercept = (request) => {
      sent.push(request)
      return request.session === "session1" ? [{ id: request.id, ...kind("request-stale"), detail: "" }] : undefined
    }
    yield* Effect.andThen(cycle(), pass(10_000))
    assert.deepStrictEqual(sent.filter(({ session }) => session === "session1").map(({ op }) => op), ["acquire"])
  }))

it.effect("a session that a copy of the process has used ends after its last lock, and takes no further acquire", () =>
  Effect.gen(function*() {
    const { client, cycle, nodes, sent, sessionsOf } = yield* setup()
    const lock = yield* client.acquire("b")
    sent.length = 0
    nodes.intercept = (request) => {
      sent.push(request)
      const isStale = request.session === "session1" && isAcquire(request)
      return isStale ? [{ id: request.id, ...kind("request-stale"), detail: "" }] : undefined
    }
    yield* Effect.all([cycle(), cycle(), pass(1_000)])
    assert.deepStrictEqual([sessionsOf("acquire"), sessionsOf("end")], [["session1", "session2", "session2"], []])
    yield* Effect.andThen(lock.release, pass(1_000))
    assert.deepStrictEqual(sessionsOf("end"), ["session1"])
  }))

it.effect("a closing client completes the withdrawal in a dropped session", () =>
  Effect.gen(function*() {
    const scope = yield* Scope.make()
    const { client, nodes, sent } = yield* Scope.provide(setup(), scope)
    yield* pass(500)
    nodes.intercept = (request) => {
      sent.push(request)
      return request.session === "session1" && isAcquire(request) ? [] : undefined
    }
    breakConnection(nodes, isAcquire)
    const acquiring = yield* Effect.forkChild(client.acquire("a"))
    yield* pass(1_000)
    const withdrawal = sent.findLast((request) => request.session === "session1" && isAcquire(request))!
    yield* Effect.forkChild(Effect.andThen(Fiber.interrupt(acquiring), Scope.close(scope, Exit.void)))
    yield* pass(200)
    nodes.peer.push({ id: withdrawal.id, status: 200, token: 77, ttlMs: 15_000, expiresInMs: 15_000 })
    yield* pass(200)
    assert.containSubset(sent, [{ op: "release", session: "session1", token: 77 }])
  }))

it.effect("consecutive acquires send no ping", () =>
  Effect.gen(function*() {
    const { cycle, sessionsOf } = yield* setup()
    yield* Effect.replicateEffect(cycle(), 5)
    assert.isEmpty(sessionsOf("ping"))
  }))

it.effect("two clients with the same random numbers generate different owners at different times", () =>
  Effect.gen(function*() {
    const ownerOf = Effect.map(setup(), ({ sent }) => sent.find(({ op }) => op === "acquire")!.owner)
    assert.notStrictEqual(yield* ownerOf, yield* ownerOf)
  }))

it.effect("an idle session is ended when the account gets a session limit", () =>
  Effect.gen(function*() {
    const { nodes, sessionsOf } = yield* setup()
    yield* pass(1_000)
    assert.isEmpty(sessionsOf("end"))
    nodes.limits.sessions = 1
    nodes.announce()
    yield* pass(1_000)
    assert.deepStrictEqual(sessionsOf("end"), ["session1"])
  }))

it.effect.each([["refused", "5 seconds"], ["succeeds", "61 seconds"]] as const)(
  "an idle session is ended over plain HTTP, or if its TTL is long: %j",
  ([handshake, ttl]) =>
    Effect.gen(function*() {
      const { sessionsOf } = yield* setup(Object.assign(new ScriptedNodes(), { handshake }), { ttl })
      yield* pass(1_000)
      assert.deepStrictEqual(sessionsOf("end"), ["session1"])
    })
)
