/**
 * Sequence numbers of a session: a long-lived waiter must not make the node retain all later outcomes, and must not be
 * resent when that would not help.
 */
import { assert, describe, it } from "@effect/vitest"
import { SequenceWindow, type Waiter } from "../../src/client/engine/SequenceWindow.ts"

class CountingWaiter implements Waiter {
  seq: number
  renumbered = 0

  constructor(window: SequenceWindow) {
    this.seq = window.next()
    window.addWaiter(this)
  }

  renumber(seq: number): void {
    this.seq = seq
    this.renumbered += 1
  }
}

const times = (count: number) => Array.from({ length: count }, (_, at) => at)

describe("SequenceWindow", () => {
  it("SequenceWindow stays small under heavy traffic by periodically renumbering its waiters", () => {
    const window = new SequenceWindow()
    const waiters = times(10).map(() => new CountingWaiter(window))
    for (const _ of times(100_000)) window.done(window.next())
    assert.isBelow(window.size, 2048)
    for (const { renumbered } of waiters) assert.isTrue(renumbered > 10 && renumbered < 200, String(renumbered))
  })

  it("SequenceWindow renumbers no waiter while an older request is pending", () => {
    const window = new SequenceWindow()
    const pending = window.next()
    const waiters = times(500).map(() => new CountingWaiter(window))
    for (const _ of times(4000)) window.next()
    assert.strictEqual(Math.max(...waiters.map(({ renumbered }) => renumbered)), 0)
    window.done(pending)
    window.next()
    assert.deepStrictEqual(waiters.map(({ renumbered }) => renumbered), times(500).map(() => 1))
  })
})
