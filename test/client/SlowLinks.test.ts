/**
 * A client whose answers take long, measured by what it asks for. It still gets its lock, and relies on no more of it
 * than is certain.
 */
import { assert, describe, it } from "@effect/vitest"
import { makeByHand } from "./ByHand.ts"

describe("A lock with a maxHold, over a link on which every answer takes 80 ms", () => {
  it("is given to its caller, who counts on less than the rest of the hold", () => {
    const client = makeByHand()
    const asked = client.acquire("a", { params: { maxHoldMs: 1000 } })
    for (let trips = 0; trips < 5 && asked.lock === null; trips++) {
      const sent = client.take()
      client.pass(40)
      sent.forEach(client.perform)
      client.pass(40)
      client.hear()
    }
    assert.strictEqual(asked.lock?.state, "held")
    assert.isBelow(asked.lock?.leftMillis ?? Infinity, 900)
  })
})
