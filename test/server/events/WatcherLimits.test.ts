/** The limits on the number of watchers. */
import { assert, describe, it } from "@effect/vitest"
import { WatcherLimits, type WatcherQuota } from "../../../src/server/events/WatcherLimits.ts"

/** Takes slots until none is left, and returns their number. */
const fill = (limits: WatcherLimits, quota: WatcherQuota): number => {
  let count = 0
  for (; limits.hasCapacity(quota); count++) limits.take(quota)
  return count
}

const program = (account: string): WatcherQuota => ({ account, mayUseReserve: false })
const indistinguishable: WatcherQuota = { account: null, mayUseReserve: false }

describe("Watcher slots", () => {
  it("one account can use at most half of the watcher slots", () => {
    const limits = new WatcherLimits()
    assert.strictEqual(fill(limits, program("a")), 500)
    assert.strictEqual(fill(limits, program("b")), 500)
    assert.strictEqual(fill(limits, program("c")), 0)
  })

  it("callers without an account can use all watcher slots", () => {
    assert.strictEqual(fill(new WatcherLimits(), indistinguishable), 1000)
  })

  it("extra watcher slots are reserved for operators, at most half of them per account", () => {
    const limits = new WatcherLimits()
    fill(limits, indistinguishable)
    assert.strictEqual(fill(limits, { account: "boss", mayUseReserve: true }), 25)
    assert.strictEqual(fill(limits, { account: "operator", mayUseReserve: true }), 25)
    assert.strictEqual(fill(limits, program("a")), 0)
  })

  it("a released watcher slot returns to the pool that it came from", () => {
    const limits = new WatcherLimits()
    const release = limits.take(program("a"))
    fill(limits, indistinguishable)
    const releaseReserved = limits.take({ account: "boss", mayUseReserve: true })
    releaseReserved()
    assert.strictEqual(fill(limits, program("a")), 0)
    release()
    assert.strictEqual(fill(limits, program("a")), 1)
  })
})
