/**
 * Sessions that a client has given up by its own clock while the cluster still has them. When the program has
 * released all their locks, no other client has to wait for the rest of the TTL, and none gets a lock before that.
 */
import { assert, describe, it } from "@effect/vitest"
import type { HeldLock } from "../../src/client/engine/HeldLock.ts"
import { makeByHand } from "./ByHand.ts"

/** Nothing is renewed until the client takes its locks for lost, and no longer: the cluster has a while to go. */
const lost = (client: ReturnType<typeof makeByHand>) => {
  client.dispatcher.disconnected()
  client.pass(13_600)
  client.dispatcher.connected()
}

describe("A session that the client gave up", () => {
  it("is ended when all that it held is let go of, and not before", () => {
    const client = makeByHand()
    const [one, two] = [client.acquire("a"), client.acquire("b")]
    client.settle()
    lost(client)
    assert.strictEqual(one.lock!.state, "lost")
    one.lock!.release(() => {})
    client.settle()
    assert.lengthOf(client.holders("a"), 1)
    assert.lengthOf(client.holders("b"), 1)
    two.lock!.release(() => {})
    client.settle()
    assert.deepStrictEqual([client.holders("a"), client.holders("b")], [[], []])
  })

  it("is ended also if its holder releases it in the same moment", () => {
    const client = makeByHand()
    const held = client.acquire("a")
    client.settle()
    const { lock } = held
    lock!.onLost(() => lock!.release(() => {}))
    lost(client)
    assert.strictEqual(lock!.state, "lost")
    client.settle()
    assert.deepStrictEqual(client.holders("a"), [])
  })

  it("does not refuse its own client an acquire that does not wait", () => {
    const client = makeByHand()
    const held = client.acquire("a")
    client.settle()
    lost(client)
    held.lock!.release(() => {})
    const again = client.acquire("a", { waitMillis: null })
    const [end, ...others] = client.take().toSorted((one, other) =>
      Number(other.operation._tag === "EndSession") - Number(one.operation._tag === "EndSession")
    )
    others.forEach(client.perform)
    client.hear()
    client.take().forEach(client.perform)
    client.hear()
    assert.isNull(again.refusal)
    client.perform(end!)
    client.settle()
    assert.strictEqual(again.lock?.state, "held")
  })

  it("keeps an acquire that does not wait no longer than it is tried, even if its end is not confirmed", () => {
    const client = makeByHand()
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
    assert.isNull(again.refusal)
    client.live(2000)
    assert.strictEqual(again.refusal, "LockHeld")
    client.live(15_000)
    assert.deepStrictEqual(client.holders("a"), [])
  })

  it("is ended at once if what was granted in it was never heard of", () => {
    const client = makeByHand()
    const kept = client.acquire("b")
    client.settle()
    kept.lock!.release(() => {})
    client.settle()
    const asked = client.acquire("a")
    client.take().forEach(client.perform)
    client.lose()
    lost(client)
    client.settle()
    client.live(100)
    assert.strictEqual(asked.lock?.state, "held")
    assert.deepStrictEqual(client.holders("a"), [asked.lock!.token])
  })

  it.each([
    { when: "with the answer", look: () => {} },
    { when: "before it", look: (lock: HeldLock) => assert.strictEqual(lock.state, "lost") }
  ])("gives back what nobody has had while another lock is in hand, if the loss is noticed $when", ({ look }) => {
    const client = makeByHand()
    const inHand = client.acquire("b")
    client.settle()
    const asked = client.acquire("a")
    client.take().forEach(client.perform)
    client.lose()
    lost(client)
    look(inHand.lock!)
    client.settle()
    client.live(100)
    assert.deepStrictEqual([inHand.lock?.state, asked.lock?.state], ["lost", "held"])
    assert.deepStrictEqual(client.holders("a"), [asked.lock!.token])
    assert.lengthOf(client.holders("b"), 1)
  })

  it("refuses its own client until its TTL ends what the program has not let go of", () => {
    const client = makeByHand()
    const held = client.acquire("a")
    client.settle()
    lost(client)
    assert.strictEqual(held.lock!.state, "lost")
    const again = client.acquire("a", { waitMillis: null })
    client.settle()
    assert.strictEqual(again.refusal, "LockHeld")
    client.pass(1500)
    const last = client.acquire("a", { waitMillis: null })
    client.settle()
    assert.strictEqual(last.lock?.state, "held")
  })

  it("is ended when the client is closed, even if the program still holds locks", () => {
    const client = makeByHand()
    const held = client.acquire("a")
    client.settle()
    lost(client)
    assert.strictEqual(held.lock!.state, "lost")
    client.close()
    client.settle()
    assert.deepStrictEqual(client.holders("a"), [])
  })
})
