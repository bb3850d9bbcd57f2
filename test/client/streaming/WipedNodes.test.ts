/** A client whose addresses include nodes that do not know its key. Over RPC, only a request reveals that. */
import { assert, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { pass, ScriptedNodes } from "./ScriptedNodes.ts"

const acquireWith = Effect.fnUntraced(function*(wiped: ReadonlyArray<string>, frozen: ReadonlyArray<string> = []) {
  const nodes = new ScriptedNodes()
  for (const node of wiped) nodes.faults.set(node, "wiped")
  for (const node of frozen) nodes.faults.set(node, "frozen")
  const client = yield* nodes.client(["node1", "node2", "node3"])
  const call = yield* Effect.forkChild(Effect.scoped(client.acquire("a")))
  yield* pass(2_000)
  return call.pollUnsafe()
})

it.effect.each(["node1", "node2", "node3"])(
  "if only %s rejects the key, an acquire succeeds",
  (node) => Effect.map(acquireWith([node]), (exit) => assert.isTrue(exit !== undefined && Exit.isSuccess(exit)))
)

it.effect.each(["node1", "node2"])(
  "if %s rejects the key and the handshake of the only other node takes 3 s, an acquire succeeds",
  (wiped) =>
    Effect.gen(function*() {
      const nodes = new ScriptedNodes()
      nodes.faults.set(wiped, "wiped")
      nodes.handshakeMillis = 3_000
      nodes.onHttp = () => false
      const client = yield* nodes.client(["node1", "node2"])
      const call = yield* Effect.forkChild(Effect.scoped(client.acquire("a")))
      yield* pass(5_000)
      assert.containSubset(call.pollUnsafe(), { _tag: "Success" })
    })
)

it.effect.each([[["node1", "node2", "node3"], []], [["node1", "node2"], ["node3"]]])(
  "if %j reject the key and %j do not respond, an acquire fails with Unauthenticated",
  ([wiped, frozen]) =>
    Effect.map(
      acquireWith(wiped!, frozen),
      (exit) => assert.containSubset(exit, { cause: { reasons: [{ error: { _tag: "Unauthenticated" } }] } })
    )
)

it.effect.each([["node1", "node2"], ["node2", "node1"]])(
  "if %s rejects the key and the only other node does not respond, a short wait fails with Unauthenticated",
  ([wiped, frozen]) =>
    Effect.gen(function*() {
      const nodes = new ScriptedNodes()
      nodes.faults.set(wiped!, "wiped").set(frozen!, "frozen")
      const client = yield* nodes.client(["node1", "node2"])
      const call = yield* Effect.forkChild(Effect.scoped(client.acquire("a", { wait: "2 seconds" })))
      yield* pass(7_000)
      assert.containSubset(call.pollUnsafe(), { cause: { reasons: [{ error: { _tag: "Unauthenticated" } }] } })
    })
)

it.effect("over HTTP, a holder keeps its lock while only a node that rejects the key responds", () =>
  Effect.gen(function*() {
    const nodes = new ScriptedNodes()
    nodes.handshake = "refused"
    const client = yield* nodes.client(["node1", "node2"], { ttl: "1 minute", nodesOrdered: true })
    const holder = yield* Effect.forkChild(client.withLock("a")(Effect.never))
    yield* pass(1_000)
    nodes.faults.set("node1", "slow").set("node2", "wiped")
    // A caller makes the client switch nodes sooner.
    yield* Effect.forkChild(Effect.scoped(client.acquire("b")))
    yield* pass(47_000)
    nodes.faults.clear()
    yield* pass(20_000)
    assert.isUndefined(holder.pollUnsafe())
  }))

it.effect("if a node rejects a key that it knows, an acquire fails without dialing another address", () =>
  Effect.gen(function*() {
    const nodes = new ScriptedNodes()
    nodes.faults.set("node1", "revoked").set("node2", "frozen")
    const client = yield* nodes.client(["node1", "node2"], { nodesOrdered: true })
    const call = yield* Effect.forkChild(Effect.scoped(client.acquire("a")))
    yield* pass(100)
    assert.containSubset(call.pollUnsafe(), { cause: { reasons: [{ error: { _tag: "Unauthenticated" } }] } })
    assert.strictEqual(nodes.dials, 1)
  }))
