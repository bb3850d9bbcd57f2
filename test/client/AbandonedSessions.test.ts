/**
 * Sessions that have expired by the client's clock but still exist in the cluster. Once the program has released all
 * their locks, other clients need not wait for the rest of the TTL; until then they cannot acquire those locks.
 */
import { assert, describe, it } from "@effect/vitest"
import type { HeldLock } from "../../src/client/engine/HeldLock.ts"
import { makeManualEngine } from "./ManualEngine.ts"

/** Blocks renewals just long enough for the client to consider its locks lost. The cluster still keeps the session. */
const lost = (client: ReturnType<typeof makeManualEngine>) => {
  client.calls.disconnected()
  client.pass(13_600)
  client.reconnect()
}

describe("An abandoned session", () => {
  it("the client frees each lock of an abandoned session when its holder releases it, and not before", () => {
    const client = makeManualEngine()
    const [one, two] = [client.acquire("a"), client.acquire("b")]
    client.settle()
    lost(client)
    assert.strictEqual(one.lock!.state, "lost")
    one.lock!.release(() => {})
    client.settle()
    assert.lengthOf(client.holders("a"), 0)
    assert.lengthOf(client.holders("b"), 1)
    two.lock!.release(() => {})
    client.settle()
    assert.deepStrictEqual([client.holders("a"), client.holders("b")], [[], []])
  })

  it("the client ends an abandoned session if the holder releases the lock inside onLost", () => {
    const client = makeManualEngine()
    const held = client.acquire("a")
    client.settle()
    const { lock } = held
    lock!.onLost(() => lock!.release(() => {}))
    lost(client)
    assert.strictEqual(lock!.state, "lost")
    client.settle()
    assert.deepStrictEqual(client.holders("a"), [])
  })

  it("a non-blocking acquire succeeds while the same client is ending the session that held the lock", () => {
    const client = makeManualEngine()
    const held = client.acquire("a")
    client.settle()
    lost(client)
    held.lock!.release(() => {})
    const again = client.acquire("a", { waitMillis: null })
    const [end, ...others] = client.take().toSorted((one, other) =>
      Number(other.operation._tag === "EndSession") - Number(one.operation._tag === "EndSession")
    )
    others.forEach(client.perform)
    client.deliver()
    client.take().forEach(client.perform)
    client.deliver()
    assert.isNull(again.error)
    client.perform(end!)
    client.settle()
    assert.strictEqual(again.lock?.state, "held")
  })

  it("an unanswered EndSession delays a non-blocking acquire only briefly", () => {
    const client = makeManualEngine()
    const ttlMillis = 600_000
    const held = client.acquire("a", { ttlMillis })
    client.settle()
    client.pass(541_000)
    assert.strictEqual(held.lock!.state, "lost")
    held.lock!.release(() => {})
    const [end] = client.take()
    assert.strictEqual(end?.operation._tag, "EndSession")
    const again = client.acquire("a", { ttlMillis, waitMillis: null })
    client.live(4000)
    assert.isNull(again.error)
    client.live(2000)
    assert.strictEqual(again.error, "LockHeld")
    client.live(15_000)
    assert.deepStrictEqual(client.holders("a"), [])
  })

  it("the client ends an abandoned session immediately if its only grant was never delivered", () => {
    const client = makeManualEngine()
    const kept = client.acquire("b")
    client.settle()
    kept.lock!.release(() => {})
    client.settle()
    const attempt = client.acquire("a")
    client.take().forEach(client.perform)
    client.dropResponses()
    lost(client)
    client.settle()
    client.live(100)
    assert.strictEqual(attempt.lock?.state, "held")
    assert.deepStrictEqual(client.holders("a"), [attempt.lock!.token])
  })

  it.each([
    { when: "with the response", check: () => {} },
    { when: "before it", check: (lock: HeldLock) => assert.strictEqual(lock.state, "lost") }
  ])("the client releases an undelivered grant of a session that it finds expired $when", ({ check }) => {
    const client = makeManualEngine()
    const unreleased = client.acquire("b")
    client.settle()
    const attempt = client.acquire("a")
    client.take().forEach(client.perform)
    client.dropResponses()
    lost(client)
    check(unreleased.lock!)
    client.settle()
    client.live(100)
    assert.deepStrictEqual([unreleased.lock?.state, attempt.lock?.state], ["lost", "held"])
    assert.deepStrictEqual(client.holders("a"), [attempt.lock!.token])
    assert.lengthOf(client.holders("b"), 1)
  })

  it("an unreleased lost lock blocks new acquires by the same client until the TTL expires", () => {
    const client = makeManualEngine()
    const held = client.acquire("a")
    client.settle()
    lost(client)
    assert.strictEqual(held.lock!.state, "lost")
    const again = client.acquire("a", { waitMillis: null })
    client.settle()
    assert.strictEqual(again.error, "LockHeld")
    client.pass(1500)
    const last = client.acquire("a", { waitMillis: null })
    client.settle()
    assert.strictEqual(last.lock?.state, "held")
  })

  it("a client that closes right after releasing a lost lock waits until the session has ended", () => {
    const client = makeManualEngine()
    const held = client.acquire("a")
    client.settle()
    lost(client)
    held.lock!.release(() => {})
    const holdersAtClose: Array<ReadonlyArray<unknown>> = []
    client.close(() => holdersAtClose.push(client.holders("a")))
    client.settle()
    assert.deepStrictEqual(holdersAtClose, [[]])
  })

  it("a disconnected client that has released its lost lock closes immediately", () => {
    const client = makeManualEngine()
    const held = client.acquire("a")
    client.settle()
    lost(client)
    client.calls.disconnected()
    held.lock!.release(() => {})
    let isClosed = false
    client.close(() => void (isClosed = true))
    assert.isTrue(isClosed)
  })

  it("closing the client ends an abandoned session even if its locks were not released", () => {
    const client = makeManualEngine()
    const held = client.acquire("a")
    client.settle()
    lost(client)
    assert.strictEqual(held.lock!.state, "lost")
    client.close()
    client.settle()
    assert.deepStrictEqual(client.holders("a"), [])
  })
})
