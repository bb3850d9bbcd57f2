/**
 * How a client retries and fails its calls during an outage.
 */
import { assert, describe, it } from "@effect/vitest"
import { NoLeader, OutcomeUnknown, Overloaded } from "../../src/api/Problems.ts"
import { makeManualEngine } from "./ManualEngine.ts"

describe("A session that cannot be opened", () => {
  it("an acquire fails with the node's error if the session cannot be opened", () => {
    const unknown = new OutcomeUnknown({})
    for (const problem of [new NoLeader({}), new Overloaded({ detail: "Too many sessions." }), unknown]) {
      const client = makeManualEngine()
      const attempt = client.acquire("a", { waitMillis: 2000 })
      client.reject(client.take()[0]!, problem)
      assert.strictEqual(client.calls.problem, problem)
      client.pass(2050)
      client.calls.tick()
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
    client.calls.disconnected()
    for (let millis = 0; millis < 300_000; millis += 50) {
      if (millis % 200 === 0) client.acquire("b", { ttlMillis }).acquisition.cancel()
      client.pass(50)
      client.calls.tick()
    }
    assert.isEmpty(client.calls.options.outbox.takeAll())
    client.reconnect()
    assert.deepStrictEqual(client.take().map(({ operation }) => operation._tag).toSorted(), ["Acquire", "Release"])
  })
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
      client.calls.tick()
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
    assert.strictEqual(client.calls.problem?._tag, "NoLeader")
    client.acquire("b")
    client.settle()
    assert.isNull(client.calls.problem)
  })
})
