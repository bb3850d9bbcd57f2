/**
 * The commands that the leader rejects under the memory quota, and those that it always accepts.
 */
import { assert, describe, it } from "@effect/vitest"
import type { AccountLimits } from "../../../src/lock/AccountUsage.ts"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import { type LockTable, makeLockTable } from "../../../src/lock/LockTable.ts"
import { abandon, acquire, acquireImplicit, end, free, open, queue, release, renew, tick } from "../support/commands.ts"

const hour = 3_600_000

/** `ann` holds the lock `l` by an acquire with a `seq`, and `bob` waits for it. */
const tableOfTwo = (): LockTable => {
  const table = makeLockTable()
  table.apply(0, [open("ann", hour), open("bob", hour), acquire("first", "ann", { seq: 1 }), queue("wait", "bob")])
  return table
}

const verdict = (table: LockTable, command: LockCommand, bytesMax = table.bytes()): string => {
  const refusal = table.checkQuota(command, 1, bytesMax)
  if (refusal === undefined || refusal === "full") return refusal ?? "accepted"
  return `${refusal._tag === "RunKeysFull" ? "run keys" : refusal.limit} of ${refusal.account ?? "all"}`
}

describe("An exhausted memory quota", () => {
  it.each<[string, LockCommand]>([
    ["a new session", open("cy", hour)],
    ["an acquire of a new lock", acquire("r", "ann", { lock: "new" })],
    ["an acquire that creates an implicit session", acquireImplicit("r", "new")],
    ["a further waiter", queue("r", "ann", { owner: "another" })]
  ])("%s is rejected when the memory quota is exhausted", (_name, command) => {
    const table = tableOfTwo()
    assert.strictEqual(verdict(table, command), "full")
    assert.strictEqual(verdict(table, command, 10 * table.bytes()), "accepted")
  })

  it.each<[string, LockCommand]>([
    ["a renewal", renew("ann")],
    ["a release", release("r", "ann", 1)],
    ["the end of a session", end("ann")],
    ["the withdrawal of a waiter", abandon("r", queue("wait", "bob"))],
    ["a force-release", free("r")],
    ["a tick", tick],
    ["a duplicate OpenSession", open("ann", hour)],
    ["a holder's retry", acquire("again", "ann")],
    ["a waiter's retry", queue("again", "bob")],
    ["a duplicate of a completed acquire", acquire("again", "ann", { lock: "any", seq: 1 })],
    ["an acquire in an ended session", acquire("r", "gone")]
  ])("%s is accepted even when the memory quota is exhausted", (_name, command) => {
    assert.strictEqual(verdict(tableOfTwo(), command, 1), "accepted")
  })
})

describe("An account", () => {
  const tableWith = (limits: AccountLimits | undefined): LockTable => {
    const table = makeLockTable()
    table.limit((account) => account === "worker" ? limits : undefined)
    const sessions = ["worker", "operator"].map((
      account
    ): LockCommand => ({ ...open(account, hour), account } as LockCommand))
    const locks = Array.from({ length: 10 }, (_, at) => acquire(`r${at}`, "worker", { lock: `l${at}` }))
    table.apply(0, [...sessions, ...locks])
    return table
  }
  const more = acquire("more", "worker", { lock: "more" })

  it("an account is limited to half of the memory quota, which leaves the rest to other callers", () => {
    const table = tableWith({})
    assert.strictEqual(verdict(table, more, 1.5 * table.bytes()), "locks of worker")
    assert.strictEqual(verdict(table, acquire("r", "operator", { lock: "more" }), 1.5 * table.bytes()), "accepted")
    assert.strictEqual(verdict(table, more, 3 * table.bytes()), "accepted")
  })

  it("an account with its own lock limit may exceed half of the memory quota, but not all of it", () => {
    const table = tableWith({ locks: 1_000 })
    assert.strictEqual(verdict(table, more, 1.5 * table.bytes()), "accepted")
    assert.strictEqual(verdict(table, more, table.bytes()), "full")
  })

  it("an account over its memory share is rejected with the limit of the resource that it uses most", () => {
    const another = { ...open("another", hour), account: "worker" } as LockCommand
    const table = tableWith({})
    assert.strictEqual(verdict(table, another, 1.5 * table.bytes()), "locks of worker")
    assert.strictEqual(verdict(tableWith({ locks: 1_000 }), another, 1.5 * table.bytes()), "accepted")
  })

  it("a client may use the whole memory quota in a cluster without accounts", () => {
    const table = tableWith(undefined)
    assert.strictEqual(verdict(table, more, 1.1 * table.bytes()), "accepted")
  })
})
