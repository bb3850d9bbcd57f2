/**
 * The messages for a lock that was not granted.
 */
import { assert, describe, it } from "@effect/vitest"
import { heldMessage } from "../../src/client/LockErrorMessages.ts"

describe("The message for a lock in lock-delay", () => {
  it("the lock-delay message rounds the remaining time up to whole seconds", () => {
    const message = (lockDelayLeftMs: number) => heldMessage("db", { holders: [], queueLength: 0, lockDelayLeftMs })
    const why = "after an expired holder or a restore from a backup"
    assert.strictEqual(message(597_888), `"db" is in lock-delay for 9m 58s, ${why}`)
    assert.strictEqual(message(1), `"db" is in lock-delay for 1s, ${why}`)
  })
})
