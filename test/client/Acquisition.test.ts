/**
 * Acquires whose responses are late, duplicated or lost. A lock that the client reports as held is held in the cluster,
 * and canceling an acquire never affects another caller's lock.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { NoLeader } from "../../src/api/Problems.ts"
import { callWithoutSession } from "../../src/client/engine/Client.ts"
import { makeManualEngine } from "./ManualEngine.ts"

describe("An acquire", () => {
  it("a queued acquire that times out fails with WaitTimeout, not with an earlier NoLeader", () => {
    const client = makeManualEngine()
    client.acquire("a")
    client.settle()
    const waiting = client.acquire("a", { waitMillis: 5000 })
    client.reject(client.take()[0]!, new NoLeader({}))
    client.pass(200)
    client.calls.tick()
    client.settle()
    client.pass(4790)
    client.calls.tick()
    client.pass(20)
    client.calls.tick()
    client.settle()
    assert.strictEqual(waiting.error, "WaitTimeout")
  })

  it("an acquire is retried in the same session if its grant ended before the response arrived", () => {
    const client = makeManualEngine()
    const held = client.acquire("a")
    client.settle()
    const attempt = client.acquire("b", { params: { maxHoldMs: 1000 }, waitMillis: 10_000 })
    client.take().forEach(client.perform)
    client.dropResponses()
    client.calls.disconnected()
    client.pass(1600)
    client.reconnect()
    client.settle()
    assert.strictEqual(held.lock?.state, "held")
    assert.strictEqual(attempt.lock?.state, "held")
    assert.deepStrictEqual(client.holders("b"), [attempt.lock!.token])
  })

  it("an acquire fails with Unavailable and holds nothing if confirming its maxHold times out", () => {
    const client = makeManualEngine()
    const first = client.acquire("a")
    client.settle()
    const attempt = client.acquire("a", { params: { maxHoldMs: 2000 }, waitMillis: 5000 })
    client.settle()
    client.pass(4900)
    first.lock!.release(() => {})
    client.take().forEach(client.perform)
    client.deliver()
    const [request] = client.take()
    assert.strictEqual(request?.operation._tag, "Acquire")
    for (let waited = 0; waited < 1500; waited += 50) {
      client.pass(50)
      client.calls.tick()
    }
    assert.strictEqual(attempt.error, "Unavailable")
    client.settle()
    assert.deepStrictEqual(client.holders("a"), [])
  })

  it("an acquire that is canceled while it confirms its maxHold leaves the lock free", () => {
    const client = makeManualEngine()
    const first = client.acquire("a")
    client.settle()
    const attempt = client.acquire("a", { params: { maxHoldMs: 2000 } })
    client.settle()
    client.pass(5000)
    first.lock!.release(() => {})
    client.take().forEach(client.perform)
    client.deliver()
    attempt.acquisition.cancel()
    client.settle()
    assert.deepStrictEqual(client.holders("a"), [])
  })
})

describe("A client at the limit of pending calls", () => {
  it("a client with too many pending calls rejects new calls with Overloaded until they end", () => {
    const client = makeManualEngine()
    const held = client.acquire("a")
    client.settle()
    const request = { session: null, deadline: Infinity, isBlocking: true, settle: () => {} }
    const calls = Array.from(
      { length: 130_000 },
      () => client.calls.submit({ ...request, operation: (id) => ({ _tag: "Ping", id }) })
    )
    assert.strictEqual(client.acquire("b").error, "Overloaded")
    assert.strictEqual(client.acquire("b", { waitMillis: null }).error, "Overloaded")
    const reading = callWithoutSession(client.calls, "b", (id) => ({ _tag: "Look", id, lock: "b" }), "Seen")
    assert.strictEqual(Effect.runSync(Effect.flip(reading))._tag, "Overloaded")
    calls.forEach((call) => client.calls.drop(call))
    const again = client.acquire("b")
    client.settle()
    assert.deepStrictEqual([held.lock?.state, again.lock?.state], ["held", "held"])
  })
})

describe("A lock with a maxHold", () => {
  it("a shared grant's maxHold also applies to a caller that did not set maxHold", () => {
    const client = makeManualEngine()
    client.acquire("a", { owner: "me", params: { maxHoldMs: 2000 } })
    client.settle()
    const again = client.acquire("a", { owner: "me" })
    client.settle()
    client.pass(1700)
    assert.strictEqual(again.lock?.state, "held")
    client.pass(150)
    assert.strictEqual(again.lock?.loss?.reason, "max-hold")
  })
})

describe("The expiry of a lock", () => {
  const observeLoss = (options: { readonly params?: { readonly maxHoldMs: number } }, millis: number) => {
    const client = makeManualEngine()
    const attempt = client.acquire("a", options)
    client.settle()
    const reasons: Array<string> = []
    attempt.lock!.onLost(({ reason }) => reasons.push(reason))
    client.pass(millis)
    client.wake()
    return { client, reasons }
  }

  it("a lock's expiry is reported even if the expiry timer fires slightly early", () => {
    const { client, reasons } = observeLoss({ params: { maxHoldMs: 2000 } }, 1799.5)
    assert.deepStrictEqual(reasons, [])
    client.pass(0.5)
    client.wake()
    assert.deepStrictEqual(reasons, ["max-hold"])
    const other = observeLoss({}, 13_499.5)
    other.client.pass(0.5)
    other.client.wake()
    assert.deepStrictEqual(other.reasons, ["expired"])
  })
})

describe("A grant whose maxHold is almost over", () => {
  it("an owner that acquires again just before its maxHold ends gets a new grant", () => {
    const client = makeManualEngine()
    const first = client.acquire("a", { owner: "me", params: { maxHoldMs: 2000 } })
    client.settle()
    client.pass(1850)
    assert.strictEqual(first.lock?.state, "lost")
    const second = client.acquire("a", { owner: "me", params: { maxHoldMs: 2000 } })
    client.settle()
    assert.strictEqual(second.lock?.state, "held")
    assert.isAbove(second.lock!.token, first.lock!.grant.token)
    assert.deepStrictEqual(client.holders("a"), [second.lock!.token])
  })
})

describe("Acquires with the same owner", () => {
  it("releasing a shared grant notifies the owner's other handles that the lock is lost", () => {
    const client = makeManualEngine()
    const [one, two] = [client.acquire("a", { owner: "me" }), client.acquire("a", { owner: "me" })]
    client.settle()
    assert.strictEqual(one.lock!.token, two.lock!.token)
    const { signal } = two.lock!
    one.lock!.release(() => {})
    assert.strictEqual(two.lock!.state, "lost")
    assert.strictEqual(two.lock!.unexpectedLoss?.reason, "released")
    assert.isTrue(signal.aborted)
    assert.isNull(one.lock!.unexpectedLoss)
    const again = client.acquire("a", { owner: "me" })
    const other = client.acquire("a")
    client.settle()
    assert.deepStrictEqual([again.lock?.state, other.lock?.state], [undefined, "held"])
    other.lock!.release(() => {})
    client.settle()
    assert.strictEqual(again.lock?.state, "held")
  })

  it("canceling an acquire does not release the grant that the same owner already holds", () => {
    for (const delivery of ["lost", "late", "delivered"]) {
      const client = makeManualEngine()
      const first = client.acquire("a", { owner: "me" })
      client.settle()
      const second = client.acquire("a", { owner: "me" })
      client.take().forEach(client.perform)
      if (delivery === "lost") client.dropResponses()
      if (delivery === "delivered") {
        client.deliver()
        second.lock!.discard()
      } else second.acquisition.cancel()
      client.settle()
      assert.strictEqual(first.lock?.state, "held")
      assert.deepStrictEqual(client.holders("a"), [first.lock!.token], delivery)
    }
  })

  it("an acquire does not reuse the grant of an earlier acquire whose withdrawal awaits a leader", () => {
    const client = makeManualEngine()
    const other = client.acquire("a")
    client.settle()
    const first = client.acquire("a", { owner: "me" })
    client.settle()
    first.acquisition.cancel()
    client.reject(client.take()[0]!, new NoLeader({}))
    const second = client.acquire("a", { owner: "me" })
    client.settle()
    other.lock!.release(() => {})
    client.settle()
    client.live(1000)
    assert.deepStrictEqual([first.lock, second.lock?.state], [null, "held"])
    assert.deepStrictEqual(client.holders("a"), [second.lock!.token])
  })

  it("an acquire does not reuse its owner's grant while the release of that grant awaits a leader", () => {
    const client = makeManualEngine()
    const first = client.acquire("a", { owner: "me" })
    client.settle()
    first.lock!.release(() => {})
    client.reject(client.take()[0]!, new NoLeader({}))
    const second = client.acquire("a", { owner: "me" })
    client.live(1000)
    assert.isAbove(second.lock!.token, first.lock!.grant.token)
    assert.deepStrictEqual(client.holders("a"), [second.lock!.token])
  })

  it("acquires with the same owner share one queue position, which survives canceling one of them", () => {
    const client = makeManualEngine()
    const held = client.acquire("a")
    client.settle()
    const [one, two] = [client.acquire("a", { owner: "me" }), client.acquire("a", { owner: "me" })]
    client.settle()
    const behind = client.acquire("a")
    client.live(1000)
    assert.strictEqual(client.queueLength("a"), 2)
    one.acquisition.cancel()
    client.live(1000)
    assert.deepStrictEqual([client.queueLength("a"), two.error], [2, null])
    held.lock!.release(() => {})
    client.settle()
    assert.deepStrictEqual([two.lock?.state, behind.lock], ["held", null])
  })

  it("acquires with the same owner keep their queue position until the longest wait ends", () => {
    for (const [first, second] of [[3000, 60_000], [60_000, 3000]] as const) {
      const client = makeManualEngine()
      const held = client.acquire("a")
      client.settle()
      const one = client.acquire("a", { owner: "me", waitMillis: first })
      client.live(500)
      const two = client.acquire("a", { owner: "me", waitMillis: second })
      client.live(500)
      const behind = client.acquire("a")
      client.live(1900)
      const [short, long] = first < second ? [one, two] : [two, one]
      assert.deepStrictEqual([short.error, long.error], [null, null])
      client.live(2000)
      assert.deepStrictEqual([short.error, long.error, client.queueLength("a")], ["WaitTimeout", null, 2])
      held.lock!.release(() => {})
      client.settle()
      assert.deepStrictEqual([long.lock?.state, behind.lock], ["held", null])
    }
  })

  it("an owner leaves the queue at its shorter deadline if its longer wait is canceled", () => {
    const client = makeManualEngine()
    client.acquire("a")
    client.settle()
    const short = client.acquire("a", { owner: "me", waitMillis: 3000 })
    client.settle()
    const long = client.acquire("a", { owner: "me", waitMillis: 60_000 })
    client.live(1000)
    long.acquisition.cancel()
    client.live(2200)
    assert.deepStrictEqual([short.error, client.queueLength("a")], ["WaitTimeout", 0])
  })

  it("a non-blocking acquire fails with LockHeld and leaves the same owner's waiter in the queue", () => {
    const client = makeManualEngine()
    const held = client.acquire("a")
    client.settle()
    const waiting = client.acquire("a", { owner: "me" })
    client.settle()
    const trying = client.acquire("a", { owner: "me", waitMillis: null })
    client.settle()
    assert.deepStrictEqual([trying.error, waiting.error, client.queueLength("a")], ["LockHeld", null, 1])
    held.lock!.release(() => {})
    client.settle()
    assert.strictEqual(waiting.lock?.state, "held")
  })

  it("an acquire with an owner never shares the grant of an acquire without an owner", () => {
    const client = makeManualEngine()
    const first = client.acquire("a")
    client.settle()
    const owners = ["", "0", "1", "me"].map((owner) => client.acquire("a", { owner }))
    client.settle()
    assert.isNotNull(first.lock)
    assert.deepStrictEqual(owners.map(({ lock }) => lock), [null, null, null, null])
  })
})

describe("A grant that arrives with a deadline", () => {
  it.each([[{}, "freed"], [{ params: { maxHoldMs: 2_000 } }, "max-hold"], [{ owner: "me" }, "max-hold"]])(
    "a lock that was acquired with %j is lost with the reason %s",
    (options, reason) => {
      const client = makeManualEngine()
      const acquire = client.acquire("a", options)
      client.take().forEach(client.perform)
      client.deliver()
      const { id } = client.take().find(({ operation }) => operation._tag === "Acquire")!.operation
      client.calls.receive([{ _tag: "Granted", id, token: 1, expiresInMs: 2_000, holdEndsInMs: 2_000 }])
      client.pass(1_800)
      assert.strictEqual(acquire.lock?.loss?.reason, reason)
    }
  )
})
