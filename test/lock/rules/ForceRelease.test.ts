/**
 * The notice that a holder receives when the same lock is force-released in several ways.
 */
import { assert, describe, it } from "@effect/vitest"
import { makeLockTable } from "../../../src/lock/LockTable.ts"
import { acquire, free, name, open, renew, token } from "../support/commands.ts"

describe("A force-release of both a lock and its holder's session", () => {
  it("the revocation notice carries the lock's deadline if that is earlier than the session's", () => {
    const table = makeLockTable()
    const lock = [free("lock", "l", { withinMs: 1_200, notifiableTokens: [token(1)] })]
    table.apply(0, [open("ann", 1_000), acquire("held", "ann")])
    table.apply(100, [...lock, free("session", "l", { withinMs: 1_800, wholeSession: true })])
    const [renewed] = table.apply(900, [renew("ann")])
    const notices = [{ lock: name("l"), token: token(1), endsInMs: 400, by: "ops" }]
    assert.deepStrictEqual(renewed?.reply, { _tag: "SessionRenewed", ttlMs: 1_000, expiresInMs: 1_000, notices })
  })
})
