/**
 * An account whose keys are revoked gets no new grants, and keeps existing ones until their TTL elapses.
 */
import { assert, describe, it } from "@effect/vitest"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import { makeLockTable } from "../../../src/lock/LockTable.ts"
import { acquire, acquireImplicit, open, queue } from "../support/commands.ts"
import { account, withAccounts } from "../support/History.ts"

const revoked = [{ account, by: "operator", isNow: false }]

const tableWith = (...commands: ReadonlyArray<LockCommand>) => {
  const table = makeLockTable()
  table.apply(0, commands)
  return table
}

const summarize = (settled: ReturnType<ReturnType<typeof makeLockTable>["apply"]>) =>
  settled.map(({ reply, request }) => `${request}: ${reply._tag}`)

describe("A revoked account", () => {
  it("a revoked account gets no lock from a command that was authorized before the revocation", () => {
    const table = tableWith(...withAccounts([open("ann", 1_000)]))
    assert.deepStrictEqual(summarize(table.apply(1, [acquire("a", "ann")], undefined, revoked)), ["a: SessionExpired"])
    assert.deepStrictEqual(summarize(table.apply(2, [acquire("b", "ann")])), ["b: SessionExpired"])
  })

  it("revoking an account fails all its waiters, even if several share one implicit session", () => {
    const implicit = { implicitSession: { ttlMs: 500, label: "m", account } }
    const waiting = [queue("first", "m", implicit), queue("second", "m", { owner: "another" })]
    const table = tableWith(open("bob", 1_000), acquire("held", "bob"), ...waiting)
    assert.sameMembers(
      [...summarize(table.apply(1, [], undefined, revoked))],
      ["first: SessionExpired", "second: SessionExpired"]
    )
    assert.deepStrictEqual(summarize(table.apply(2, [acquireImplicit("next", "n")])), ["next: LockHeld"])
    assert.strictEqual(table.totals().waiting, 0)
  })
})
