/**
 * The commands that the leader rejects under the memory quota, and those that it always accepts.
 */
import { assert, describe, it } from "@effect/vitest"
import type { AccountLimits } from "../../../src/lock/AccountUsage.ts"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import { type LockTable, makeLockTable } from "../../../src/lock/LockTable.ts"
import { abandon, acquire, end, free, mint, open, queue, release, renew, tick } from "../support/commands.ts"

const hour = 3_600_000

/** `ann` holds the lock `l` by an acquire with a `seq`, and `bob` waits for it. */
const tableOfTwo = (): LockTable => {
  const table = makeLockTable()
  table.apply(0, [open("ann", hour), open("bob", hour), acquire("first", "ann", { seq: 1 }), queue("wait", "bob")])
  return table
}

const verdict = (table: LockTable, command: LockCommand, bytesMax = table.bytes()): string => {
  const refusal = table.checkQuota(command, 1, bytesMax)
  return refusal === undefined ? "goes on" : refusal === "full" ? refusal : `${refusal.limit} of ${refusal.account}`
}

describe("When the memory quota is exhausted", () => {
  it.each<[string, LockCommand]>([
    ["a new session", open("cy", hour)],
    ["an acquire of a new lock", acquire("r", "ann", { lock: "new" })],
    ["an acquire that makes its session", mint("r", "new")],
    ["a further waiter", queue("r", "ann", { owner: "another" })]
  ])("%s is rejected", (_name, command) => {
    const table = tableOfTwo()
    assert.strictEqual(verdict(table, command), "full")
    assert.strictEqual(verdict(table, command, 10 * table.bytes()), "goes on")
  })

  it.each<[string, LockCommand]>([
    ["a renewal", renew("ann")],
    ["a release", release("r", "ann", 1)],
    ["the end of a session", end("ann")],
    ["the withdrawal of a waiter", abandon("r", queue("wait", "bob"))],
    ["what an operator takes back", free("r")],
    ["time", tick],
    ["a copy of what opened a session", open("ann", hour)],
    ["an acquire of what its session holds", acquire("again", "ann")],
    ["an acquire of what its session waits for", queue("again", "bob")],
    ["a copy of an acquire that was answered", acquire("again", "ann", { lock: "any", seq: 1 })],
    ["an acquire in a session that has ended, which hears just that,", acquire("r", "gone")]
  ])("%s is accepted", (_name, command) => {
    assert.strictEqual(verdict(tableOfTwo(), command, 1), "goes on")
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

  it("is limited to half of the quota, which leaves the rest to other callers", () => {
    const table = tableWith({})
    assert.strictEqual(verdict(table, more, 1.5 * table.bytes()), "locks of worker")
    assert.strictEqual(verdict(table, acquire("r", "operator", { lock: "more" }), 1.5 * table.bytes()), "goes on")
    assert.strictEqual(verdict(table, more, 3 * table.bytes()), "goes on")
  })

  it("with its own limit may exceed half of the quota, but not the whole quota", () => {
    const table = tableWith({ locks: 1_000 })
    assert.strictEqual(verdict(table, more, 1.5 * table.bytes()), "goes on")
    assert.strictEqual(verdict(table, more, table.bytes()), "full")
  })

  it("over its share is rejected with the limit for the resource that it uses most", () => {
    const another = { ...open("another", hour), account: "worker" } as LockCommand
    const table = tableWith({})
    assert.strictEqual(verdict(table, another, 1.5 * table.bytes()), "locks of worker")
    assert.strictEqual(verdict(tableWith({ locks: 1_000 }), another, 1.5 * table.bytes()), "goes on")
  })

  it("may use the whole quota in a cluster without accounts", () => {
    const table = tableWith(undefined)
    assert.strictEqual(verdict(table, more, 1.1 * table.bytes()), "goes on")
  })
})
