/**
 * A client that loses a lock is notified with every renewal until it acknowledges the loss.
 */
import { assert, describe, it } from "@effect/vitest"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import { type LockTable, makeLockTable } from "../../../src/lock/LockTable.ts"
import { acquire, free, name, open, release, renew, token } from "../support/commands.ts"
import { bytesOf, restored } from "../support/snapshots.ts"

const ttlMs = 1_000

/** A table that rewrites each command before applying it, as the leader does. */
const leading = (supportsNotices: boolean) => {
  const table = makeLockTable()
  const apply = (time: number, ...commands: ReadonlyArray<LockCommand>) =>
    table.apply(time, commands.map((command) => table.prepareForLog(command, false))).map(({ reply }) => reply)
  apply(0, { ...open("ann", ttlMs), ...(supportsNotices && { notices: true }) })
  apply(0, acquire("a", "ann", { lock: "a" }), acquire("b", "ann", { lock: "b" }))
  return { table, apply }
}

const renewed = (...notices: ReadonlyArray<object>) => ({
  _tag: "SessionRenewed",
  ttlMs,
  expiresInMs: ttlMs,
  ...(notices.length > 0 && { notices })
})

const lost = { lock: name("a"), token: token(1), endsInMs: 0, by: "ops" }
const isHeld = (table: LockTable, lock: string): boolean => table.lock(name(lock), table.time).holders.length > 0

describe("A holder that supports revocation notices", () => {
  it("every renewal reports an immediate force-release until the holder releases the lock", () => {
    const { apply, table } = leading(true)
    assert.deepInclude(apply(10, free("f", "a", { withinMs: 0, reason: "stuck" }))[0], { alsoEnds: [] })
    assert.deepStrictEqual(table.takeSessionsToNotify().map(String), ["ann"])
    for (const time of [300, 600]) {
      assert.deepStrictEqual<unknown>(apply(time, renew("ann")), [renewed({ ...lost, reason: "stuck" })])
    }
    assert.deepStrictEqual(apply(700, release("r", "ann", 1, { lock: "a" })), [{ _tag: "NotHolder" }])
    assert.deepStrictEqual<unknown>(apply(900, renew("ann")), [renewed()])
    assert.isTrue(isHeld(table, "b"))
  })

  it("a renewal still reports a lost lock after the grace period, in case an earlier reply was lost", () => {
    const { apply } = leading(true)
    apply(10, free("f", "a", { withinMs: 500 }))
    apply(900, renew("ann"))
    apply(1_100)
    assert.deepStrictEqual<unknown>(apply(1_200, renew("ann")), [renewed(lost)])
  })

  it("a renewal still reports a lost lock after the table is restored from a snapshot", () => {
    const { apply, table } = leading(true)
    apply(10, free("f", "a", { withinMs: 0 }))
    const copy = restored([bytesOf(table)])
    assert.strictEqual(copy.digest(), table.digest())
    for (const one of [table, copy]) {
      assert.deepStrictEqual<unknown>(one.apply(20, [renew("ann")])[0]?.reply, renewed(lost))
    }
  })

  it("a session expires permanently after more than 1,000 unacknowledged lock losses", () => {
    const { apply } = leading(true)
    for (let at = 1; at <= 1_001; at++) {
      assert.strictEqual(apply(10, renew("ann"))[0]?._tag, "SessionRenewed")
      apply(10, acquire("a", "ann", { lock: "c", owner: `${at}` }), free("f", "c", { withinMs: 0 }))
    }
    assert.deepStrictEqual(apply(20, renew("ann"), release("r", "ann", 3, { lock: "c" }), renew("ann")), [
      { _tag: "SessionExpired" },
      { _tag: "NotHolder" },
      { _tag: "SessionExpired" }
    ])
  })
})

describe("A holder that does not support revocation notices", () => {
  it("an older client gets SessionExpired after a force-release, but keeps its other locks until the TTL", () => {
    const { apply, table } = leading(false)
    const asked = free("f", "a", { withinMs: 0 })
    assert.deepInclude(apply(10, { ...asked, dryRun: true })[0], { endsInMs: 0, alsoEnds: [name("b")] })
    assert.deepInclude(apply(10, asked)[0], { endsInMs: 0, alsoEnds: [name("b")] })
    for (const time of [300, 600, 900]) {
      assert.deepStrictEqual(apply(time, renew("ann")), [{ _tag: "SessionExpired" }])
      assert.isTrue(isHeld(table, "b"))
    }
    apply(ttlMs + 1)
    assert.isFalse(isHeld(table, "b"))
  })

  it("a force-release fails with EndsOthers if it would also end locks that the caller may not release", () => {
    const { apply, table } = leading(false)
    const mayEnd = ["a"]
    assert.deepStrictEqual(apply(10, free("f", "a", { withinMs: 0, mayEnd })), [{ _tag: "EndsOthers" }])
    assert.isTrue(isHeld(table, "a"))
  })
})

describe("A Free entry written by an earlier release", () => {
  it("a Free entry from an earlier release ends the grant without a revocation notice", () => {
    const { apply, table } = leading(true)
    table.apply(10, [free("f", "a", { withinMs: 0 })])
    assert.deepStrictEqual<unknown>(apply(20, renew("ann")), [renewed()])
  })
})
