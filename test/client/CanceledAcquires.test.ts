/**
 * Acquires that are canceled in the same event-loop turn, or during an iteration over the pending calls. No waiter or
 * grant may remain for a canceled caller.
 */
import { assert, describe, it } from "@effect/vitest"
import { Forbidden, NoLeader } from "../../src/api/Problems.ts"
import { makeManualEngine } from "./ManualEngine.ts"

describe("Canceled acquires with the same owner", () => {
  it("an owner leaves the queue when all of its acquires are canceled at the same time", () => {
    for (const order of ["first", "last"]) {
      const client = makeManualEngine()
      const held = client.acquire("a")
      client.settle()
      const all = [client.acquire("a", { owner: "me" }), client.acquire("a", { owner: "me" })]
      client.settle()
      assert.strictEqual(client.queueLength("a"), 1)
      if (order === "last") all.reverse()
      for (const { acquisition } of all) acquisition.cancel()
      client.live(1000)
      assert.strictEqual(client.queueLength("a"), 0, order)
      held.lock!.release(() => {})
      client.live(1000)
      assert.deepStrictEqual(client.holders("a"), [], order)
    }
  })

  it("an owner leaves the queue if its last acquire times out while the client is disconnected", () => {
    const client = makeManualEngine()
    const held = client.acquire("a")
    client.settle()
    const first = client.acquire("a", { owner: "me" })
    const second = client.acquire("a", { owner: "me", waitMillis: 2000 })
    const third = client.acquire("a", { owner: "me", waitMillis: 2000 })
    client.settle()
    client.calls.disconnected()
    first.acquisition.cancel()
    client.take()
    second.acquisition.cancel()
    client.pass(2100)
    client.calls.tick()
    assert.strictEqual(third.error, "Unavailable")
    client.reconnect()
    client.live(1000)
    assert.strictEqual(client.queueLength("a"), 0)
    held.lock!.release(() => {})
    client.live(1000)
    assert.deepStrictEqual(client.holders("a"), [])
  })

  it("no grant remains if acquires are canceled while the same owner's release is in flight", () => {
    for (const followers of [1, 2]) {
      const client = makeManualEngine()
      const held = client.acquire("a", { owner: "me" })
      client.settle()
      const all = [client.acquire("a", { owner: "me" })]
      const [late] = client.take()
      held.lock!.release(() => {})
      const [release] = client.take()
      client.reject(release!, new NoLeader({}))
      for (let at = 0; at < followers; at++) all.push(client.acquire("a", { owner: "me" }))
      for (const { acquisition } of all) acquisition.cancel()
      client.perform(release!)
      client.perform(late!)
      assert.lengthOf(client.holders("a"), 1)
      client.live(1000)
      assert.deepStrictEqual(client.holders("a"), [], `${followers} followers`)
    }
  })

  it("a canceled acquire leaves no grant or waiter if its request arrives after the withdrawal", () => {
    const client = makeManualEngine()
    const older = client.acquire("b")
    client.settle()
    older.lock!.release(() => {})
    client.take()
    const all = [client.acquire("a", { owner: "me" }), client.acquire("a", { owner: "me" })]
    const [late] = client.take()
    for (const { acquisition } of all) acquisition.cancel()
    client.settle()
    client.perform(late!)
    client.dropResponses()
    client.live(1000)
    assert.deepStrictEqual([client.holders("a"), client.queueLength("a")], [[], 0])
  })

  it("the client sends no withdrawal for a canceled acquire that was never sent", () => {
    const client = makeManualEngine()
    client.acquire("a")
    client.settle()
    client.calls.disconnected()
    const all = [client.acquire("a", { owner: "me" }), client.acquire("a", { owner: "me" })]
    for (const { acquisition } of all) acquisition.cancel()
    client.reconnect()
    assert.lengthOf(client.take(), 0)
  })
})

describe("A non-blocking acquire by an owner that holds the lock", () => {
  it("a non-blocking acquire waits for the same owner's in-flight acquire and gets the same grant", () => {
    const client = makeManualEngine()
    const first = client.acquire("a", { owner: "me" })
    client.settle()
    client.acquire("a", { owner: "me" })
    const [inFlight] = client.take()
    const trying = client.acquire("a", { owner: "me", waitMillis: null })
    assert.deepStrictEqual(client.take(), [])
    client.perform(inFlight!)
    client.deliver()
    client.settle()
    assert.strictEqual(trying.lock?.token, first.lock!.token)
  })
})

describe("A late release of a handle whose maxHold has elapsed", () => {
  it("if an owner reacquires a lock after maxHold, releasing the old handle invalidates any new handle", () => {
    for (const isDelivered of [true, false]) {
      const client = makeManualEngine()
      const first = client.acquire("a", { owner: "me", params: { maxHoldMs: 4000 } })
      client.settle()
      client.pass(3700)
      assert.strictEqual(first.lock!.loss?.reason, "max-hold")
      const second = client.acquire("a", { owner: "me" })
      const sent = client.take()
      sent.forEach(client.perform)
      if (isDelivered) client.deliver()
      first.lock!.release(() => {})
      assert.isTrue(second.lock === null || second.lock.state === "lost")
      client.settle()
      if (isDelivered) assert.deepStrictEqual([second.lock!.loss?.reason, client.holders("a")], ["released", []])
      else assert.deepStrictEqual([second.lock?.state, client.holders("a")], ["held", [second.lock!.token]])
    }
  })
})

describe("An acquire that is canceled from another call's callback", () => {
  it("an acquire canceled from another call's callback is not retried after the session expires", () => {
    const client = makeManualEngine()
    const [held, other] = [client.acquire("a"), client.acquire("b")]
    client.settle()
    held.lock!.release(() => waiting.acquisition.cancel())
    const waiting = client.acquire("b")
    client.take()
    client.pass(13_600)
    assert.strictEqual(other.lock!.state, "lost")
    other.lock!.release(() => {})
    client.live(1000)
    assert.isNull(waiting.lock)
    assert.deepStrictEqual([client.holders("b"), client.queueLength("b")], [[], 0])
  })

  it("an acquire canceled from another call's timeout callback is withdrawn only once", () => {
    const client = makeManualEngine()
    const [held] = [client.acquire("a"), client.acquire("b")]
    client.settle()
    held.lock!.release(() => waiting.acquisition.cancel())
    const waiting = client.acquire("b", { waitMillis: 4000 })
    client.take()
    client.pass(5000)
    client.calls.tick()
    const acquires = client.take().filter(({ operation }) => operation._tag === "Acquire")
    assert.lengthOf(acquires, 1)
  })
})

describe("An acquire that follows a canceled acquire of the same lock", () => {
  /** The cluster has granted the canceled acquire, and its withdrawal is in flight. */
  const afterCancel = () => {
    const client = makeManualEngine()
    client.acquire("other")
    client.settle()
    const cancelOne = () => {
      const { acquisition } = client.acquire("a")
      client.take().forEach(client.perform)
      acquisition.cancel()
      return client.take()[0]!
    }
    return { client, cancelOne, withdrawal: cancelOne() }
  }

  it.each([{ waitMillis: null }, { params: { permits: 2 } }])(
    "with %o, it is granted after the withdrawal",
    (options) => {
      const { client, withdrawal } = afterCancel()
      const next = client.acquire("a", options)
      client.settle()
      assert.deepStrictEqual([next.lock, next.error], [null, null])
      client.perform(withdrawal)
      client.settle()
      assert.deepStrictEqual(client.holders("a"), [next.lock?.token])
    }
  )

  it("it fails with LockHeld at its deadline if the withdrawal gets no response", () => {
    const { client } = afterCancel()
    const next = client.acquire("a", { waitMillis: null })
    client.live(9_950)
    assert.isNull(next.error)
    client.pass(50)
    client.wake()
    assert.strictEqual(next.error, "LockHeld")
  })

  it("it fails with LockHeld at once if the withdrawal is rejected", () => {
    const { client, withdrawal } = afterCancel()
    const next = client.acquire("a", { waitMillis: null })
    client.settle()
    client.reject(withdrawal, new Forbidden({ detail: "no permission" }))
    client.settle()
    assert.strictEqual(next.error, "LockHeld")
  })

  it("it does not wait for a later withdrawal", () => {
    const { cancelOne, client, withdrawal } = afterCancel()
    const next = client.acquire("a", { waitMillis: null })
    client.settle()
    cancelOne()
    client.perform(withdrawal)
    client.settle()
    assert.strictEqual(next.error, "LockHeld")
  })

  it("it leaves no grant if it is canceled too", () => {
    const { client, withdrawal } = afterCancel()
    const next = client.acquire("a", { waitMillis: null })
    client.settle()
    next.acquisition.cancel()
    client.perform(withdrawal)
    client.settle()
    assert.deepStrictEqual([client.holders("a"), next.error], [[], null])
  })
})
