/**
 * A client whose responses are slow relative to its `maxHold`. It still gets the lock, and relies only on the time that
 * is certain to remain.
 */
import { assert, describe, it } from "@effect/vitest"
import { makeManualEngine } from "./ManualEngine.ts"

describe("A connection on which every response takes 80 ms", () => {
  it("a lock granted over a slow connection has less maxHold left than the cluster reported", () => {
    const client = makeManualEngine()
    const attempt = client.acquire("a", { params: { maxHoldMs: 1000 } })
    for (let trips = 0; trips < 5 && attempt.lock === null; trips++) {
      const sent = client.take()
      client.pass(40)
      sent.forEach(client.perform)
      client.pass(40)
      client.deliver()
    }
    assert.strictEqual(attempt.lock?.state, "held")
    assert.isBelow(attempt.lock?.leftMillis ?? Infinity, 900)
  })
})
