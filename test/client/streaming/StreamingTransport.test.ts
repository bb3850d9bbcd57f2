/** The client over the streaming API with scripted nodes: messages, node selection, and the fallback to HTTP. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { LockHeld } from "../../../src/api/Problems.ts"
import { constants } from "../../../src/client/manager/Constants.ts"
import { decodeResponse, packMessages } from "../../../src/client/transport/streaming/Messages.ts"
import { pass, ScriptedNodes } from "./ScriptedNodes.ts"

const fork = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.forkChild(effect, { startImmediately: true })

/** Starts a client that holds one lock, which it must get within five seconds. */
const start = Effect.fnUntraced(function*(prepare: (nodes: ScriptedNodes) => unknown = () => {}, at?: Array<string>) {
  const nodes = new ScriptedNodes()
  prepare(nodes)
  const client = yield* nodes.client(at)
  const acquiring = yield* fork(client.acquire("a"))
  for (let millis = 0; millis < 5_000 && acquiring.pollUnsafe() === undefined; millis += 50) yield* pass(50)
  assert.isDefined(acquiring.pollUnsafe())
  const sent = (op: string) => nodes.peer.messages.flat().filter((request) => request.op === op)
  const wait = Effect.tap(fork(client.acquire("busy")), pass(50))
  return { nodes, client, sent, wait, lock: yield* Fiber.join(acquiring) }
})

/** Starts a wait, sends this response to it, and leaves time for a retry. */
const respondToWait = Effect.fnUntraced(function*(response: object) {
  const { nodes, sent, wait } = yield* start()
  const waiting = yield* wait
  const { id, seq } = sent("acquire").at(-1)!
  nodes.peer.push({ id, ...response })
  yield* pass(500)
  return { nodes, sent, seq, waiting }
})

const all = ["node1", "node2", "node3"]

it.effect("a stream whose node accepts no loss reports gets no request, and the client uses HTTP", () =>
  Effect.gen(function*() {
    const { nodes } = yield* start(({ limits }) => Reflect.deleteProperty(limits, "losses"))
    assert.deepStrictEqual([nodes.requests, nodes.httpRequests.some(({ name }) => name === "a")], [0, true])
  }))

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

  it("a message stays below 32 KiB, unless a single request exceeds that", () => {
    const requests = [16_000, 16_000, 16_000, 40_000].map((bytes) => "1".repeat(bytes))
    const messages = packMessages(requests, new ScriptedNodes().limits)
    assert.deepStrictEqual(messages.map(({ length }) => length), [32_003, 16_002, 40_002])
  })

  it.effect("a request that exceeds the message size fails without being sent", () =>
    Effect.gen(function*() {
      const { client, nodes, sent } = yield* start(({ limits }) => limits.messageBytes = 500)
      assert.strictEqual((yield* Effect.flip(client.acquire("b", { value: "x".repeat(500) })))._tag, "InvalidRequest")
      assert.deepStrictEqual([sent("acquire").length, nodes.dials], [1, 1])
    }))

  it.effect.each([["a stream", 1_800], ["HTTP", 120]] as const)(
    "a wait on %s is resent with its sequence number after %d seconds, and not before",
    ([transport, seconds]) =>
      Effect.gen(function*() {
        const { nodes, wait } = yield* start((nodes) => nodes.handshake = transport === "HTTP" ? "refused" : "succeeds")
        const seqs = () =>
          [...nodes.httpRequests, ...[...nodes.peers].flatMap(({ messages }) => messages.flat())]
            .flatMap(({ name, seq }) => name === "busy" ? [seq] : [])
        yield* wait
        yield* Effect.replicateEffect(TestClock.adjust("1 second"), seconds - 1, { discard: true })
        const [seq, ...resent] = seqs()
        assert.isEmpty(resent)
        yield* pass(1_000)
        assert.deepStrictEqual(seqs(), [seq, seq])
      })
  )

  it.effect("an unknown event is ignored", () =>
    Effect.gen(function*() {
      const { nodes } = yield* start()
      nodes.peer.push({ event: "later" })
      yield* pass(500)
      assert.strictEqual(nodes.dials, 1)
    }))

  it.effect.each([429, 500, 502])(
    "after the status %d, an acquire is retried on the same connection",
    (status) =>
      Effect.gen(function*() {
        const { nodes, sent, seq, waiting } = yield* respondToWait({ status })
        assert.isUndefined(waiting.pollUnsafe())
        assert.deepStrictEqual([nodes.dials, sent("acquire").filter((request) => request.seq === seq).length], [1, 2])
      })
  )

  it.effect.each([{ status: 200 }, {}])(
    "the response %j to an acquire grants nothing, and the acquire is resent on a new connection",
    (response) =>
      Effect.gen(function*() {
        const { sent, seq, waiting } = yield* respondToWait(response)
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

  it.effect("after a failover, a client renews first and resumes 3,000 waits at once", () =>
    Effect.gen(function*() {
      const { client, nodes, sent } = yield* start()
      yield* Effect.replicateEffect(fork(client.acquire("busy")), 3_000)
      yield* pass(300)
      assert.isAtLeast(sent("acquire").length, 3_000)
      nodes.peer.close()
      yield* pass(200)
      assert.deepStrictEqual(nodes.peer.messages[0]!.slice(0, 3).map(({ op }) => op), ["renew", "renew", "acquire"])
      assert.lengthOf(sent("acquire"), 3_000)
    }))
})

describe("Node selection", () => {
  for (const fault of ["slow", "frozen", "unready"] as const) {
    it.effect(`behind one address, a holder switches to its spare if its node is ${fault}`, () =>
      Effect.gen(function*() {
        const { lock, nodes } = yield* start((nodes) => nodes.rotation = ["node1", "node1", "node2"])
        yield* pass(12_000)
        assert.deepStrictEqual(nodes.connected, ["node1", "node2"])
        nodes.handshake = "hangs"
        nodes.faults.set("node1", fault)
        if (fault === "unready") nodes.announce()
        yield* pass(7_000)
        yield* lock.assertHeld
        assert.deepStrictEqual([nodes.active, nodes.httpRequests], ["node2", []])
      }))
  }

  it.effect("a first dial that hangs does not block the next dial to the same address", () =>
    Effect.gen(function*() {
      const { nodes } = yield* start(({ faults }) => faults.set("node1", "frozen"))
      assert.deepStrictEqual(nodes.connected, ["node2"])
    }))

  it.effect("the first dial and the first failover need no timer", () =>
    Effect.gen(function*() {
      const nodes = new ScriptedNodes()
      const lock = yield* (yield* nodes.client()).acquire("a")
      nodes.peer.close()
      yield* lock.release
      assert.deepStrictEqual(nodes.connected, ["node2"])
    }))

  it.effect("a client closes its spare 20 seconds after its last lock, although it keeps renewing the session", () =>
    Effect.gen(function*() {
      const { lock, nodes } = yield* start()
      yield* pass(5_000)
      yield* lock.release
      yield* pass(19_000)
      assert.lengthOf(nodes.connected, 2)
      yield* pass(2_000)
      assert.deepStrictEqual(nodes.connected, ["node1"])
    }))

  it.effect("a client moves if a lookup shows that its address has left DNS", () =>
    Effect.gen(function*() {
      const addresses = ["node1"]
      const { nodes } = yield* start(undefined, addresses)
      addresses[0] = "node2"
      yield* pass(6_000)
      assert.deepStrictEqual([nodes.active, nodes.connected], ["node2", ["node2"]])
    }))

  it.effect("a switch leaves a recent force-release on the old connection, because its duplicate could fail", () =>
    Effect.gen(function*() {
      const { client, nodes, sent } = yield* start()
      const freeing = yield* fork(client.free("b", { token: 1 }))
      yield* pass(50)
      const [{ push }, [request]] = [nodes.peer, sent("free")]
      yield* pass(800)
      push({ id: request!.id, status: 200, endsInMs: 0, alsoEnds: [] })
      yield* pass(100)
      assert.deepStrictEqual([freeing.pollUnsafe()?._tag, nodes.active, sent("free")], ["Success", "node2", []])
    }))
})

describe("An outage of all nodes", () => {
  /** A holder with a spare, whose renewal is due in 5 seconds and whose lease lasts another 39. */
  const startHolder = Effect.gen(function*() {
    const nodes = new ScriptedNodes()
    const lock = yield* (yield* nodes.client(all)).acquire("a", { ttl: "1 minute" })
    yield* pass(15_000)
    nodes.dials = nodes.requests = 0
    const stop = (handshake: ScriptedNodes["handshake"]) => {
      nodes.handshake = handshake
      nodes.onHttp = () => false
      for (const peer of nodes.peers) peer.close()
    }
    const recover = Effect.suspend(() => {
      nodes.handshake = "succeeds"
      nodes.faults.clear()
      return Effect.andThen(pass(10_000), lock.assertHeld)
    })
    return { nodes, stop, recover }
  })

  // Jitter shortens the documented intervals of 1 s and 4 s by up to a third.
  it.effect.each([{ handshake: "unreachable", dialsMax: 52 }, { handshake: "hangs", dialsMax: 10 }] as const)(
    "a holder dials at most $dialsMax times in 30 seconds if each handshake is $handshake",
    ({ dialsMax, handshake }) =>
      Effect.gen(function*() {
        const { nodes, recover, stop } = yield* startHolder
        stop(handshake)
        yield* pass(30_000)
        const { dials } = nodes
        yield* recover
        assert.isAtMost(dials, dialsMax)
      })
  )

  it.effect("a holder dials at most 4 times and sends at most 12 renewals in 30 seconds if all nodes are slow", () =>
    Effect.gen(function*() {
      const { nodes, recover } = yield* startHolder
      for (const node of all) nodes.faults.set(node, "slow")
      yield* pass(30_000)
      const { dials, requests } = nodes
      yield* recover
      assert.isAtMost(dials, 4)
      assert.isAtMost(requests, 12)
    }))

  it.effect("a client logs one warning for each outage that lasts three seconds", () =>
    Effect.gen(function*() {
      const { nodes, recover, stop } = yield* startHolder
      const warnings: Array<number> = []
      for (const millis of [2_900, 7_000, 3_200]) {
        stop("unreachable")
        yield* pass(millis)
        warnings.push(nodes.logs.length)
        yield* recover
        nodes.logs.length = 0
      }
      assert.deepStrictEqual(warnings, [0, 1, 1])
    }))
})

describe("The fallback to HTTP", () => {
  it.effect("a refused upgrade is logged once, and the client streams when upgrades work again", () =>
    Effect.gen(function*() {
      const { lock, nodes } = yield* start((nodes) => nodes.handshake = "refused")
      yield* pass(5_000)
      nodes.handshake = "succeeds"
      yield* pass(11_000)
      assert.isNotNull(nodes.active)
      yield* lock.assertHeld
      const message = "Warn: the streaming API is not available at balancer (scripted); the client uses plain HTTP"
      assert.deepStrictEqual(nodes.logs, [message])
    }))

  it.effect.each(["hangs", "failed", "unreachable", "unauthenticated"] as const)(
    "if handshakes are inconclusive (%s) while HTTP works, a client uses HTTP until a stream opens",
    (handshake) =>
      Effect.gen(function*() {
        const { nodes } = yield* start((nodes) => nodes.handshake = handshake)
        assert.isNull(nodes.active)
        nodes.handshake = "succeeds"
        // The next dial waits for the hanging one.
        yield* pass(handshake === "hangs" ? 1.5 * constants.laterDialMillis + 1_000 : 8_000)
        assert.isNotNull(nodes.active)
      })
  )

  it.effect("a handshake that takes 5 seconds is not abandoned", () =>
    Effect.gen(function*() {
      const { nodes } = yield* start((nodes) => nodes.handshakeMillis = 5_000)
      yield* pass(5_000)
      assert.strictEqual(nodes.active, "node1")
    }))

  it.effect("a first acquire dials three streams in 14 s if handshakes hang, because it has no lease at risk", () =>
    Effect.gen(function*() {
      const nodes = new ScriptedNodes()
      nodes.handshake = "hangs"
      nodes.onHttp = () => false
      yield* fork((yield* nodes.client()).acquire("a"))
      yield* pass(14_000)
      assert.strictEqual(nodes.dials, 3)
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
      nodes.handshake = "failed"
      nodes.onHttp = () => {
        nodes.handshake = "succeeds"
        return true
      }
      nodes.peer.close()
      yield* pass(1_000)
      assert.isEmpty(nodes.httpRequests)
      assert.lengthOf(sent("acquire"), 1)
    }))
})
