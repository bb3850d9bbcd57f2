/**
 * When a client leaves an unresponsive node, and how often it reconnects.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Latch, Logger, Stream } from "effect"
import { TestClock } from "effect/testing"
import { NoLeader, OutcomeUnknown, Overloaded } from "../../src/api/Problems.ts"
import { NoAnswer } from "../../src/client/ClientErrors.ts"
import { Connector } from "../../src/client/engine/Connector.ts"
import { makeManualEngine } from "./ManualEngine.ts"

/** Measures how long a client waits for a silent node, and how many pings it sends meanwhile. */
const measureTimeout = (ttlMillis: number) => {
  const client = makeManualEngine()
  client.acquire("a", { ttlMillis })
  client.settle()
  client.acquire("a", { ttlMillis })
  client.take()
  let millis = 0
  let pings = 0
  for (let isLeft = false; !isLeft && millis < 10_000; millis += 50) {
    client.pass(50)
    isLeft = client.dispatcher.tick()
    pings += client.take().filter(({ operation }) => operation._tag === "Ping").length
  }
  return { millis, pings }
}

describe("A silent node", () => {
  it("a client pings an unresponsive node and leaves it in time to renew through another node", () => {
    assert.deepStrictEqual(measureTimeout(15_000), { millis: 3050, pings: 2 })
    assert.deepStrictEqual(measureTimeout(2000), { millis: 550, pings: 3 })
    assert.deepStrictEqual(measureTimeout(1000), { millis: 300, pings: 2 })
  })

  it("a call with a short TTL does not count earlier idle time against the node", () => {
    const client = makeManualEngine()
    client.acquire("a")
    client.acquire("b", { ttlMillis: 1000 })
    client.settle()
    client.acquire("a")
    client.take()
    for (let millis = 0; millis < 700; millis += 50) {
      client.pass(50)
      assert.isFalse(client.dispatcher.tick())
    }
    client.acquire("b", { ttlMillis: 1000 })
    client.take()
    assert.isFalse(client.dispatcher.tick())
  })
})

describe("A session that cannot be opened", () => {
  it("an acquire fails with the node's error if the session cannot be opened", () => {
    const unknown = new OutcomeUnknown({})
    for (const problem of [new NoLeader({}), new Overloaded({ detail: "Too many sessions." }), unknown]) {
      const client = makeManualEngine()
      const attempt = client.acquire("a", { waitMillis: 2000 })
      client.reject(client.take()[0]!, problem)
      assert.strictEqual(client.dispatcher.problem, problem)
      client.pass(2050)
      client.dispatcher.tick()
      assert.strictEqual(attempt.error, problem === unknown ? "Unavailable" : problem._tag)
    }
  })
})

describe("A disconnected client", () => {
  it("a disconnected client keeps its outbox empty, however many acquires are canceled", () => {
    const client = makeManualEngine()
    const ttlMillis = 3_600_000
    const held = client.acquire("a", { ttlMillis })
    client.acquire("a", { ttlMillis })
    client.settle()
    held.lock!.release(() => {})
    client.take()
    client.dispatcher.disconnected()
    for (let millis = 0; millis < 300_000; millis += 50) {
      if (millis % 200 === 0) client.acquire("b", { ttlMillis }).acquisition.cancel()
      client.pass(50)
      client.dispatcher.tick()
    }
    assert.strictEqual(client.dispatcher.options.outbox.size, 0)
    client.dispatcher.connected()
    assert.deepStrictEqual(client.take().map(({ operation }) => operation._tag).toSorted(), ["Acquire", "Release"])
  })
})

describe("A node that closes every connection immediately", () => {
  it.effect("a client reconnects with increasing backoff to a node that closes every connection", () =>
    Effect.gen(function*() {
      let connections = 0
      const { dispatcher } = makeManualEngine()
      const transport = {
        nodes: ["n"],
        followsLeader: false,
        watch: () => Effect.die("this transport does not support watch") as never,
        connect: (address: string) =>
          Effect.sync(() => {
            connections += 1
            const ended = Effect.fail(new NoAnswer({ address, why: "ended the connection" }))
            return { address, send: () => Effect.void, ended }
          })
      }
      yield* Effect.forkChild(new Connector(dispatcher, transport, yield* Effect.scope).run)
      yield* Effect.replicateEffect(TestClock.adjust(50), 200, { discard: true })
      assert.isAtLeast(connections, 10)
      assert.isAtMost(connections, 30)
    }))
})

describe("A node with repeated outages", () => {
  /** Runs a connector against a node that the test starts and stops. The node is down at first. */
  const start = Effect.gen(function*() {
    const client = makeManualEngine()
    const down = Latch.makeUnsafe(true)
    const counts = { attempts: 0, warnings: 0 }
    const connector = new Connector(client.dispatcher, {
      nodes: ["n"],
      followsLeader: false,
      watch: () => Stream.never,
      connect: (address) =>
        Effect.suspend(() => {
          counts.attempts += 1
          const failure = Effect.fail(new NoAnswer({ address, why: "is down" }))
          const link = { address, send: () => Effect.void, ended: Effect.andThen(down.await, failure) }
          return down.isOpen() ? failure : Effect.succeed(link)
        })
    }, yield* Effect.scope)
    const logger = Logger.make(({ logLevel }) => counts.warnings += Number(logLevel === "Warn"))
    yield* Effect.forkChild(Effect.provide(connector.run, Logger.layer([logger])), { startImmediately: true })
    const step = Effect.andThen(Effect.sync(() => client.pass(50)), TestClock.adjust(50))
    const spend = (state: "up" | "down", millis: number) =>
      (state === "down" ? down.open : down.close).pipe(
        Effect.andThen(TestClock.adjust(0)),
        Effect.andThen(Effect.replicateEffect(step, millis / 50, { discard: true }))
      )
    return { counts, spend }
  })

  it.effect("a client logs one warning for each outage that lasts three seconds", () =>
    Effect.gen(function*() {
      const { counts, spend } = yield* start
      for (const earlier of [0, 1]) {
        yield* spend("down", 2_950)
        assert.strictEqual(counts.warnings, earlier)
        yield* spend("down", 5_000)
        assert.strictEqual(counts.warnings, earlier + 1)
        yield* spend("up", 5_000)
      }
    }))

  it.effect("when a lasting connection ends, a client reconnects without the backoff of the previous outage", () =>
    Effect.gen(function*() {
      const { counts, spend } = yield* start
      yield* spend("down", 5_000)
      yield* spend("up", 5_000)
      counts.attempts = 0
      yield* spend("down", 0)
      assert.strictEqual(counts.attempts, 1)
      yield* spend("down", 100)
      assert.strictEqual(counts.attempts, 2)
    }))
})

describe("A renewal that an overloaded node rejects", () => {
  it("the renewal is retried before the lease ends, even if the node asks for a longer delay", () => {
    const client = makeManualEngine(() => 1)
    const acquire = client.acquire("a", { ttlMillis: 2_000 })
    client.settle()
    client.pass(700)
    client.wake()
    const [renewal] = client.take()
    assert.strictEqual(renewal?.operation._tag, "RenewSession")
    client.reject(renewal!, new Overloaded({ retryAfterMs: 1000 }))
    client.live(1_200)
    assert.strictEqual(acquire.lock?.state, "held")
  })
})

describe("The error of a retried acquire", () => {
  it("an acquire is not retried before the delay that an overloaded node asks for", () => {
    const client = makeManualEngine(() => 0)
    client.acquire("a")
    client.reject(client.take()[0]!, new Overloaded({ retryAfterMs: 1000 }))
    for (const [millis, retries] of [[999, 0], [1, 1]] as const) {
      client.pass(millis)
      client.dispatcher.tick()
      assert.lengthOf(client.take(), retries)
    }
  })

  it("a waiter no longer reports NoLeader once the node completes other requests again", () => {
    const client = makeManualEngine()
    client.acquire("a")
    client.settle()
    client.acquire("a")
    client.reject(client.take()[0]!, new NoLeader({}))
    client.live(200)
    client.pass(50)
    assert.strictEqual(client.dispatcher.problem?._tag, "NoLeader")
    client.acquire("b")
    client.settle()
    assert.isNull(client.dispatcher.problem)
  })
})
