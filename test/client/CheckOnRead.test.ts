/**
 * A signal that runs a check whenever its state is read, so that it does not depend on a timer.
 */
import { assert, describe, it } from "@effect/vitest"
import { checkOnRead } from "../../src/client/engine/HeldLock.ts"

describe("A signal from checkOnRead", () => {
  const late = () => {
    const controller = new AbortController()
    return checkOnRead(controller.signal, () => controller.abort(new Error("late")))
  }

  it("reading `aborted`, `reason` or `throwIfAborted` runs the check, which can abort the signal", () => {
    assert.isTrue(late().aborted)
    assert.strictEqual(late().reason.message, "late")
    assert.throws(() => late().throwIfAborted(), "late")
  })

  it("the signal stays unaborted if the check does not abort it", () => {
    const signal = checkOnRead(new AbortController().signal, () => {})
    assert.isFalse(signal.aborted)
    assert.isUndefined(signal.reason)
    signal.throwIfAborted()
  })
})
