/** Which calls make a client move to the leader. It starts at `node1`, and the leader is `node3`. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Schema, Scope } from "effect"
import { LockHeld, NoLeader, WaitTimeout } from "../../../src/api/Problems.ts"
import { Problem } from "../../../src/api/rpc/StreamProtocol.ts"
import { pass, ScriptedNodes } from "./ScriptedNodes.ts"

const encode = Schema.encodeSync(Problem)

/** Starts a client that has taken one lock. */
const setup = Effect.gen(function*() {
  const nodes = new ScriptedNodes()
  nodes.leaderId = "node3"
  const scope = yield* Scope.fork(yield* Effect.scope)
  const client = yield* Scope.provide(nodes.client(["node1", "node2", "node3"], { nodesOrdered: true }), scope)
  const cycle = Effect.scoped(client.acquire("a"))
  yield* cycle
  yield* pass(500)
  /** Sends these responses to the next acquires, one each. */
  const script = (...responses: Array<object>) => {
    nodes.intercept = ({ id, op }) =>
      op === "acquire" && responses.length > 0 ? [{ id, ...responses.shift() }] : undefined
  }
  /** Returns the node that serves a request after half a second. */
  const active = pass(500).pipe(Effect.andThen(client.check("a", 1)), Effect.map(() => nodes.active))
  return { active, client, cycle, nodes, script, close: Scope.close(scope, Exit.void) }
})

it.effect("a client moves to the leader after its second acquire, and to a new leader after its next", () =>
  Effect.gen(function*() {
    const { active, cycle, nodes } = yield* setup
    assert.strictEqual(yield* active, "node1")
    yield* cycle
    assert.strictEqual(yield* active, "node3")
    nodes.leaderId = "node2"
    nodes.announce()
    assert.strictEqual(yield* active, "node3")
    yield* cycle
    assert.strictEqual(yield* active, "node2")
  }))

it.effect("an acquire without a wait counts although the lock is held", () =>
  Effect.gen(function*() {
    const { active, client, script } = yield* setup
    script(encode(new LockHeld({ holders: [], queueLength: 0, lockDelayLeftMs: 0 })))
    assert.strictEqual((yield* Effect.flip(client.acquire("b", { wait: 0 })))._tag, "LockHeld")
    assert.strictEqual(yield* active, "node3")
  }))

it.effect("a wait that is retried and stays pending does not count, nor do other requests", () =>
  Effect.gen(function*() {
    const { active, client, script } = yield* setup
    script(encode(new NoLeader({})), encode(new WaitTimeout({})))
    yield* Effect.forkChild(client.acquire("busy"))
    yield* Effect.forkChild(Effect.forever(Effect.delay(client.check("a", 1), 50)))
    yield* pass(3_000)
    assert.strictEqual(yield* active, "node1")
  }))

it.effect("neither an acquire nor the close waits for a dial to the leader", () =>
  Effect.gen(function*() {
    const { close, cycle, nodes } = yield* setup
    nodes.handshake = "hangs"
    yield* cycle
    yield* pass(200)
    assert.strictEqual(nodes.dials, 2)
    // The test clock stands still.
    yield* cycle
    yield* close
    assert.isEmpty(nodes.connected)
  }))
