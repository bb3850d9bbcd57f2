/**
 * Force-releases that affect several grants: the notice of a holder, and the permissions of the caller.
 */
import { assert, describe, it } from "@effect/vitest"
import { makeLockTable } from "../../../src/lock/LockTable.ts"
import { acquire, free, name, open, queue, renew, token } from "../support/commands.ts"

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

it("a take-back needs the permission for the other locks of every reader, not only of the first", () => {
  const table = makeLockTable()
  table.apply(0, [
    ...["ann", "bob", "cy"].map((session) => open(session, 10_000)),
    acquire("a", "ann", { mode: "shared" }),
    acquire("b", "bob", { mode: "shared" }),
    acquire("c", "bob", { lock: "other" })
  ])
  const replies = table.apply(1, [queue("x", "cy", { takeBackMs: 5_000, mayEnd: ["l"] })])
  assert.deepStrictEqual(replies.map(({ reply }) => reply._tag), ["EndsOthers"])
})
