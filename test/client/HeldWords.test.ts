/**
 * What a caller reads that does not get a lock.
 */
import { assert, describe, it } from "@effect/vitest"
import { heldMessage } from "../../src/client/LockMessages.ts"

describe("A lock that is held back", () => {
  it("says for how long in whole seconds, and never for none", () => {
    const words = (lockDelayLeftMs: number) => heldMessage("db", { holders: [], queueLength: 0, lockDelayLeftMs })
    const why = "after a holder that was lost or a restore from a backup"
    assert.strictEqual(words(597_888), `"db" is held back for 9m 58s, ${why}`)
    assert.strictEqual(words(1), `"db" is held back for 1s, ${why}`)
  })
})
