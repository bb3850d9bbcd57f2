/** The dashboard shows a wait estimate only where the data supports one. */
import { assert, describe, it } from "@effect/vitest"
import { newcomerEstimate, waiterEstimate } from "../../src/dashboard/WaitEstimate.ts"

const estimate = { waitMs: 240_000, atMostMs: null, typicalHoldMs: 120_000, holdsSeen: 3 }
const waiter = { estimatedWaitMs: 72_000_000, waitEndsInMs: 3_000_000 }

describe("A wait estimate", () => {
  it("a wait estimate is shown after three recorded holds", () => {
    assert.strictEqual(newcomerEstimate({ estimate }), "about 4 min")
    assert.strictEqual(waiterEstimate({ estimate }, waiter), "about 20 h 0 min")
  })

  it("no estimate is shown with under three holds, in a deadlock, or while the holder is waiting", () => {
    const locks = [
      { estimate: { ...estimate, holdsSeen: 2 } },
      { estimate, circle: [] },
      { estimate, waitingOn: [{ name: "other" }] }
    ]
    for (const lock of locks) {
      assert.deepStrictEqual([newcomerEstimate(lock), waiterEstimate(lock, waiter)], ["unknown", "–"])
    }
  })

  it("a wait estimate falls back to the guaranteed maximum, which needs no history", () => {
    assert.strictEqual(newcomerEstimate({ estimate: { ...estimate, holdsSeen: 0, atMostMs: 9000 } }), "at most 9 s")
    assert.strictEqual(newcomerEstimate({ estimate: { ...estimate, holdsSeen: 0, waitMs: 0, atMostMs: 0 } }), "none")
  })

  it("a wait estimate is replaced by a warning if the waiter times out first", () => {
    assert.strictEqual(waiterEstimate({ estimate }, { ...waiter, waitEndsInMs: 30_000 }), "likely to time out")
  })
})
