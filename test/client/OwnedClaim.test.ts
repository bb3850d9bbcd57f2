/**
 * Several acquires of one named owner: they share a question and a grant. The grants of one owner follow each other, so
 * when one was released, all earlier ones are over too.
 */
import { assert, describe, it } from "@effect/vitest"
import type { Wish } from "../../src/api/rpc/Conversation.ts"
import { OwnedClaim } from "../../src/client/engine/OwnedClaim.ts"
import { makeByHand } from "./ByHand.ts"

describe("The claim of an owner", () => {
  it("has no grant from before a released one, in any order of the outcomes", () => {
    const claim = new OwnedClaim(() => {})
    assert.isFalse(claim.hasReleased(1))
    for (const token of [7, 5]) {
      claim.beginRelease(token)
      claim.endRelease()
      assert.deepStrictEqual([5, 6, 7, 8].map((one) => claim.hasReleased(one)), [true, true, true, false])
    }
  })
})

describe("The acquires of an owner that want the same", () => {
  const makeClient = (params: Wish = {}) => {
    const client = makeByHand()
    const other = client.acquire("a")
    client.settle()
    return { client, other, acquire: () => client.acquire("a", { owner: "me", params }) }
  }

  it("have one answer to all of them, be they made before or after the question has left", () => {
    const { acquire, client, other } = makeClient()
    const all = [acquire(), acquire()]
    client.take().forEach(client.perform)
    all.push(acquire())
    other.lock!.release(() => {})
    client.take().forEach(client.perform)
    client.hear()
    const [token] = client.holders("a")
    assert.isNumber(token)
    assert.deepStrictEqual(all.map(({ lock }) => lock?.token), [token, token, token])
  })

  it("ask for themselves if the refusal of the first one is older than they are", () => {
    const { acquire, client, other } = makeClient({ permits: 2 })
    const first = acquire()
    client.take().forEach(client.perform)
    const second = acquire()
    other.lock!.release(() => {})
    client.settle()
    assert.deepStrictEqual([first.refusal, second.lock?.state], ["ModeConflict", "held"])
  })
})
