/** An idle session ends with its connection, so that two copies of a process share no session and no grant. */
import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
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

it.effect.each([[200, {}], [0, { owner: "me" }]] as const)(
  "if the connection turns out to be dead, the next acquire uses a new session: %j",
  ([idleMillis, options]) =>
    Effect.gen(function*() {
      const { cycle, nodes, sessionsOf } = yield* setup()
      yield* pass(idleMillis)
      const { intercept } = nodes
      nodes.intercept = () => {
        nodes.intercept = intercept
        nodes.peer.close()
        return []
      }
      yield* cycle(options)
      assert.deepStrictEqual(sessionsOf("acquire"), ["session1", "session2"])
    })
)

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
