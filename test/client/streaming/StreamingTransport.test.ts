/** The client over the streaming API with scripted nodes: messages, node selection, and the fallback to HTTP. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { LockHeld } from "../../../src/api/Problems.ts"
import { decodeResponse, packMessages } from "../../../src/client/transport/streaming/Messages.ts"
import { pass, ScriptedNodes } from "./ScriptedNodes.ts"

const fork = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.forkChild(effect, { startImmediately: true })

/** Starts a client that holds one lock, which it must get within half a second. */
const start = Effect.fnUntraced(function*(prepare: (nodes: ScriptedNodes) => unknown = () => {}, at?: Array<string>) {
  const nodes = new ScriptedNodes()
  prepare(nodes)
  const client = yield* nodes.client(at)
  const acquiring = yield* fork(client.acquire("a"))
  yield* pass(500)
  assert.isDefined(acquiring.pollUnsafe())
  const sent = (op: string) => nodes.peer.messages.flat().filter((request) => request.op === op)
  const wait = Effect.tap(fork(client.acquire("busy")), pass(50))
  return { nodes, client, sent, wait, lock: yield* Fiber.join(acquiring) }
})

const all = ["node1", "node2", "node3"]

describe("Messages of the streaming API", () => {
  it.effect("concurrent requests share messages, up to the node's limit on requests", () =>
    Effect.gen(function*() {
      const { client, nodes } = yield* start(({ limits }) => limits.messageRequests = 4)
      nodes.peer.messages.length = 0
      yield* Effect.replicateEffect(client.check("a", 1), 10, { concurrency: "unbounded" })
      assert.deepStrictEqual(nodes.peer.messages.map(({ length }) => length), [4, 4, 2])
    }))

  it("a message is filled exactly up to the node's limit in bytes", () => {
    const pack = (messageBytes: number) => packMessages(["ä", "ö"], { messageBytes, messageRequests: 9, idleMs: 1 })
    assert.deepStrictEqual([pack(7), pack(6)], [["[ä,ö]"], ["[ä]", "[ö]"]])
  })

  it.effect("a request that exceeds the message size fails without being sent", () =>
    Effect.gen(function*() {
      const { client, nodes, sent } = yield* start(({ limits }) => limits.messageBytes = 500)
      assert.strictEqual((yield* Effect.flip(client.acquire("b", { value: "x".repeat(500) })))._tag, "InvalidRequest")
      assert.deepStrictEqual([sent("acquire").length, nodes.dials], [1, 1])
    }))

  it.effect("an unknown event is ignored", () =>
    Effect.gen(function*() {
      const { nodes } = yield* start()
      nodes.peer.push({ event: "later" })
      yield* pass(500)
      assert.strictEqual(nodes.dials, 1)
    }))

  it.effect.each([{ status: 200 }, { status: 500 }, {}])(
    "the response %j to an acquire grants nothing, and the acquire is resent on a new connection",
    (response) =>
      Effect.gen(function*() {
        const { nodes, sent, wait } = yield* start()
        const waiting = yield* wait
        const { id, seq } = sent("acquire").at(-1)!
        nodes.peer.push({ id, ...response })
        yield* pass(500)
        assert.isUndefined(waiting.pollUnsafe())
        assert.deepStrictEqual(sent("acquire").map(({ seq }) => seq), [seq])
      })
  )

  it.each(["RenewSession", "Release", "EndSession"] as const)(
    "a gateway's own 200 does not complete %s",
    (operation) => {
      assert.strictEqual(decodeResponse(operation, 1, { id: 1, status: 200, message: "OK" })._tag, "None")
    }
  )

  it.effect("a notice renews only its own session", () =>
    Effect.gen(function*() {
      const { client, nodes, sent } = yield* start()
      yield* client.acquire("b", { ttl: "1 minute" })
      nodes.peer.push({ event: "notice", session: "session2" })
      yield* pass(100)
      assert.deepStrictEqual(sent("renew").map(({ session }) => session), ["session2"])
    }))

  it.effect("a waiter that the node has dequeued joins the queue again with a new sequence number", () =>
    Effect.gen(function*() {
      const { nodes, sent, wait } = yield* start()
      const waiting = yield* wait
      const problem = new LockHeld({ holders: [], queueLength: 0, lockDelayLeftMs: 0 })
      nodes.peer.push({ ...problem, id: sent("acquire").at(-1)!.id })
      yield* pass(100)
      assert.isUndefined(waiting.pollUnsafe())
      assert.deepStrictEqual(sent("acquire").map(({ seq }) => seq), [1, 2, 3])
    }))

  it.effect("an idle connection sends pings, and is replaced if a ping gets no response", () =>
    Effect.gen(function*() {
      const { nodes, sent } = yield* start()
      const idleTwice = Effect.replicateEffect(Effect.andThen(Effect.sync(() => nodes.peer.onIdle()), pass(200)), 2)
      yield* idleTwice
      assert.lengthOf(sent("ping"), 2)
      nodes.faults.set("node1", "frozen")
      yield* idleTwice
      assert.deepStrictEqual(nodes.connected, ["node2"])
    }))

  it.effect("after a failover, a client renews first and resumes 3,000 waits at once", () =>
    Effect.gen(function*() {
      const { client, nodes, sent } = yield* start()
      yield* Effect.replicateEffect(fork(client.acquire("busy")), 3_000)
      yield* pass(100)
      nodes.peer.close()
      yield* pass(200)
      assert.deepStrictEqual(nodes.peer.messages[0]!.slice(0, 3).map(({ op }) => op), ["renew", "renew", "acquire"])
      assert.lengthOf(sent("acquire"), 3_000)
    }))
})

describe("Node selection", () => {
  for (const fault of ["slow", "frozen", "unready"] as const) {
    it.effect(`behind one address, a client leaves a node that is ${fault}, also if dials reach it again`, () =>
      Effect.gen(function*() {
        const { lock, nodes } = yield* start((nodes) => nodes.rotation = ["node1", "node1", "node1", "node2"])
        nodes.faults.set("node1", fault)
        if (fault === "unready") nodes.announce()
        yield* pass(2_000)
        assert.deepStrictEqual(nodes.connected, ["node2"])
        yield* pass(5_000)
        yield* lock.assertHeld
        assert.deepStrictEqual([nodes.dials, nodes.httpRequests], [4, []])
      }))
  }

  it.effect("a first dial that hangs does not delay the next dial to the same address", () =>
    Effect.gen(function*() {
      const { nodes } = yield* start(({ faults }) => faults.set("node1", "frozen"))
      assert.deepStrictEqual(nodes.connected, ["node2"])
    }))

  it.effect("after a connection has closed, a client dials until it reaches another node", () =>
    Effect.gen(function*() {
      const { nodes } = yield* start((nodes) => nodes.rotation = ["node1", "node1", "node1", "node2"])
      nodes.peer.close()
      yield* pass(200)
      assert.deepStrictEqual(nodes.connected, ["node2"])
    }))

  it.effect("a client returns to the node that it avoids if its other dials hang", () =>
    Effect.gen(function*() {
      const { nodes } = yield* start((nodes) => nodes.rotation = ["node1", "node1", ...Array(8).fill("node2")])
      nodes.faults.set("node2", "frozen")
      nodes.peer.close()
      yield* pass(1_000)
      assert.deepStrictEqual(nodes.connected, ["node1"])
      assert.isNotEmpty(nodes.peer.messages)
    }))

  it.effect("a client stays with a single node that is not ready, and its dials back off", () =>
    Effect.gen(function*() {
      const { lock, nodes } = yield* start(({ faults }) => faults.set("node1", "unready"), ["node1"])
      yield* pass(10_000)
      const { dials, peer } = nodes
      yield* pass(16_000)
      assert.isAtMost(nodes.dials - dials, 8)
      assert.deepStrictEqual([...nodes.peers], [peer])
      yield* lock.assertHeld
    }))

  it.effect("a client with all addresses follows the leader", () =>
    Effect.gen(function*() {
      const { nodes } = yield* start(undefined, all)
      for (const leader of all) {
        nodes.leaderId = leader
        nodes.announce()
        yield* pass(2_000)
        assert.deepStrictEqual(nodes.connected, [leader])
      }
    }))

  it.effect("a move to the leader waits for a force-release, whose retry would fail", () =>
    Effect.gen(function*() {
      const { client, nodes, sent } = yield* start(undefined, all)
      const freeing = yield* fork(client.free("b", { token: 1 }))
      yield* pass(50)
      const [{ push }, [request]] = [nodes.peer, sent("free")]
      nodes.leaderId = "node2"
      nodes.announce()
      yield* pass(400)
      push({ id: request!.id, status: 200, endsInMs: 0, alsoEnds: [] })
      yield* pass(100)
      assert.deepStrictEqual([freeing.pollUnsafe()?._tag, nodes.connected, sent("free")], ["Success", ["node2"], []])
    }))

  it.effect("a client without the leader's address dials each of its addresses once", () =>
    Effect.gen(function*() {
      const { nodes } = yield* start(undefined, ["node2", "node3"])
      yield* pass(10_000)
      assert.deepStrictEqual([nodes.dials, nodes.peers.size], [2, 1])
    }))

  it.effect("a client returns to a leader that was slow only after 10 seconds", () =>
    Effect.gen(function*() {
      const { nodes } = yield* start(undefined, all)
      nodes.faults.set("node1", "slow")
      yield* pass(2_000)
      nodes.faults.clear()
      yield* pass(9_000)
      assert.notInclude(nodes.connected, "node1")
      yield* pass(3_000)
      assert.deepStrictEqual(nodes.connected, ["node1"])
    }))
})

describe("The fallback to HTTP", () => {
  it.effect("a refused upgrade is logged once, and is tried again every minute", () =>
    Effect.gen(function*() {
      const { lock, nodes } = yield* start((nodes) => nodes.handshake = "unsupported")
      yield* pass(59_000)
      assert.strictEqual(nodes.dials, 1)
      yield* pass(3_000)
      assert.strictEqual(nodes.dials, 2)
      nodes.handshake = "succeeds"
      yield* pass(62_000)
      assert.lengthOf(nodes.connected, 1)
      yield* lock.assertHeld
      const message = "Info: the streaming API is not available at balancer (scripted); the client uses plain HTTP"
      assert.deepStrictEqual(nodes.logs, [message])
    }))

  it.effect.each(["hangs", "transient", "unreachable", "unauthenticated"] as const)(
    "after one inconclusive handshake (%s), a client uses HTTP only until a stream opens",
    (handshake) =>
      Effect.gen(function*() {
        const { nodes } = yield* start((nodes) => nodes.handshake = handshake)
        nodes.handshake = "succeeds"
        yield* pass(2_000)
        assert.deepStrictEqual([nodes.peers.size, nodes.logs], [1, []])
      })
  )

  it.effect("a handshake that takes 5 seconds does not count as a rejection", () =>
    Effect.gen(function*() {
      const { nodes } = yield* start((nodes) => nodes.handshakeMillis = 5_000)
      yield* pass(8_000)
      assert.deepStrictEqual([nodes.peers.size, nodes.logs], [1, []])
    }))

  it.effect("upgrades that keep hanging while HTTP works count as a rejection", () =>
    Effect.gen(function*() {
      const { lock, nodes } = yield* start((nodes) => nodes.handshake = "hangs")
      yield* pass(26_000)
      const { dials } = nodes
      yield* pass(20_000)
      assert.deepStrictEqual([nodes.dials, nodes.logs.length], [dials, 1])
      yield* lock.assertHeld
    }))

  it.effect("a holder keeps its lock if its proxy starts to ignore upgrades", () =>
    Effect.gen(function*() {
      const { lock, nodes } = yield* start()
      nodes.handshake = "hangs"
      nodes.peer.close()
      yield* pass(6_000)
      yield* lock.assertHeld
    }))

  it.effect("waiters do not move to HTTP if the node returns just after the dials have failed", () =>
    Effect.gen(function*() {
      const { nodes, sent, wait } = yield* start()
      yield* wait
      nodes.handshake = "unreachable"
      nodes.onHttp = () => {
        nodes.handshake = "succeeds"
        return true
      }
      nodes.peer.close()
      yield* pass(500)
      assert.isEmpty(nodes.httpRequests)
      assert.lengthOf(sent("acquire"), 1)
    }))

  it.effect("an unreachable address is reported with the error of the HTTP request", () =>
    Effect.gen(function*() {
      const nodes = new ScriptedNodes()
      nodes.handshake = "unreachable"
      nodes.onHttp = () => false
      const failing = yield* fork(Effect.flip((yield* nodes.client()).acquire("a", { wait: 100 })))
      yield* pass(200)
      assert.include((yield* Fiber.join(failing)).message, "balancer (the HTTP error)")
    }))
})
