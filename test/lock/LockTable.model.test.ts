/**
 * Compares the lock table with the specification: for the same history, replies and views match after every entry.
 *
 * Deadlines are compared too, and the comparison must detect each bug in `support/injectedBugs.ts`. A failing history
 * is shrunk, and the test prints how to reproduce it.
 */
import { assert, describe, it } from "@effect/vitest"
import { Arbitrary, Effect, Schema } from "effect"
import { isDeepStrictEqual } from "node:util"
import type { Revoked } from "../../src/lock/AccountRules.ts"
import type { LockName } from "../../src/lock/Identifiers.ts"
import { LockReply } from "../../src/lock/LockReply.ts"
import { type LockTable, makeLockTable } from "../../src/lock/LockTable.ts"
import { LockSpec } from "../../src/spec/LockSpec.ts"
import { open, token } from "./support/commands.ts"
import { account, type Entry, History, lockNames, Player, Revocations, withAccounts } from "./support/History.ts"
import { injectedBugs, noBug } from "./support/injectedBugs.ts"

const readerDelay = 3

/** The initial states: a new table, and a table restored from a backup, which withholds grants for a while. */
const starts = {
  new: () => [makeLockTable(), new LockSpec()] as const,
  restored: () => {
    const table = makeLockTable()
    table.apply(0, [open("of the old cluster", 60)])
    table.afterRestore({ time: 0, tokensAbove: 1.8e15, grantNow: false })
    return [table, new LockSpec({ time: 0, lastToken: 1.8e15, grantsAfter: 60 })] as const
  }
}

const Start = Arbitrary.schema(Schema.Literals(["new", "restored"]))

/**
 * Compares the table with the specification on a history with accounts. One account has limits and is occasionally
 * revoked.
 */
const compareAccounts = (
  history: ReadonlyArray<Entry>,
  revocations: ReadonlyArray<number | string>,
  corrupt = (revoked: ReadonlyArray<Revoked>): ReadonlyArray<Revoked> => revoked
): ReadonlySet<string> => {
  const limitsOf = (name: string) => name === account ? { sessions: 6, locks: 14, waiters: 8 } : {}
  const [table, spec] = [makeLockTable(), new LockSpec(undefined, limitsOf)]
  table.limit(limitsOf)
  const player = new Player()
  const opening = withAccounts(player.opening())
  assertSame(table.apply(0, opening), spec.apply(0, opening))
  const replyKinds = new Set<string>()
  history.forEach((entry, at) => {
    const commands = withAccounts(player.commands(entry))
    const does = revocations[at]
    const revoked = typeof does === "string" ? [{ account, by: "operator", isNow: does === "revoked now" }] : []
    const answered = table.apply(player.time, commands, undefined, corrupt(revoked))
    assertSame(answered, spec.apply(player.time, commands, revoked))
    assertSameViews(table, spec, player.time + readerDelay)
    player.learn(answered)
    for (const { reply } of answered) replyKinds.add(reply._tag === "LimitReached" ? reply.limit : reply._tag)
  })
  return replyKinds
}

const compare = (history: ReadonlyArray<Entry>, start: keyof typeof starts, inject = noBug): void => {
  const [table, spec] = starts[start]()
  const apply = inject(table)
  const player = new Player()
  const settled: ReadonlyArray<unknown> = spec.apply(0, player.opening())
  assertSame(apply(0, player.opening()), settled)
  for (const entry of history) {
    const commands = player.commands(entry)
    const answered = apply(player.time, commands)
    assertSame(answered, spec.apply(player.time, commands))
    assertSameViews(table, spec, player.time + readerDelay)
    player.learn(answered)
  }
}

describe("The lock table and its specification, over random histories", () => {
  it.prop(
    "the table and the specification return the same replies and views after every entry",
    { history: History, start: Start },
    ({ history, start }) => compare(history, start),
    { arbitrary: { runs: 500, size: 60 }, timeout: 120_000 }
  )

  it.prop(
    "the table matches the specification when accounts have limits and are revoked",
    { history: History, revocations: Revocations },
    ({ history, revocations }) => void compareAccounts(history, revocations),
    { arbitrary: { runs: 300, size: 60 }, timeout: 120_000 }
  )

  it.effect("the comparison with the specification detects a wrongly applied account revocation", () =>
    Effect.gen(function*() {
      const histories = yield* Arbitrary.sampleEffect(History, { count: 100, size: 60, seed: 3 })
      const revocations = yield* Arbitrary.sampleEffect(Revocations, { count: 100, size: 60, seed: 3 })
      const compareAll = (corrupt?: (revoked: ReadonlyArray<Revoked>) => ReadonlyArray<Revoked>) =>
        new Set(histories.flatMap((history, at) => [...compareAccounts(history, revocations[at]!, corrupt)]))
      assert.includeMembers([...compareAll()], ["sessions", "locks", "waiters", "EndsOthers"])
      assert.throws(() => compareAll(() => []), /^expected/)
      assert.throws(() => compareAll((all) => all.map((one) => ({ ...one, isNow: true }))), /^expected/)
    }))

  it.effect("the random histories cover every reachable kind of reply", () =>
    Effect.gen(function*() {
      const histories = yield* Arbitrary.sampleEffect(History, { count: 300, size: 60, seed: 1 })
      const seen = new Map<string, number>()
      for (const { reply } of histories.flatMap(repliesTo)) seen.set(reply._tag, (seen.get(reply._tag) ?? 0) + 1)
      const reachable = Object.keys(LockReply.cases).filter((tag) => !unreachable.has(tag))
      for (const tag of reachable) assert.isAtLeast(seen.get(tag) ?? 0, 10, tag)
    }))

  it.effect.each(Object.entries(injectedBugs))(
    "the comparison with the specification fails exactly when a bug is injected: %s",
    ([, inject]) =>
      Effect.gen(function*() {
        const histories = yield* Arbitrary.sampleEffect(History, { count: 100, size: 60, seed: 2 })
        const compareAll = () => histories.forEach((history) => compare(history, "new", inject))
        if (inject === noBug) compareAll()
        else assert.throws(compareAll, /^expected .* to (deeply )?equal/s)
      })
  )
})

// These histories have no accounts, and hence no limits or permissions. Transactions and run keys have their own.
const unreachable = new Set([
  "EndsOthers",
  "LimitReached",
  "NodeTooOld",
  "TooManyOutcomes",
  "Transacted",
  "BatchTransacted",
  "Conflict",
  "KeyTxnDone",
  "AlreadyDone",
  "Forgotten",
  "RunKeysFull"
])

const repliesTo = (history: ReadonlyArray<Entry>) => {
  const table = makeLockTable()
  const player = new Player()
  table.apply(0, player.opening())
  return history.flatMap((entry) => {
    const commands = player.commands(entry)
    const settled = table.apply(player.time, commands)
    player.learn(settled)
    return settled
  })
}

/** Runs the slow assertion, which produces a readable diff, only if the fast comparison fails. */
const assertSame = (one: unknown, other: unknown): void => {
  if (!isDeepStrictEqual(one, other)) assert.deepStrictEqual(one, other)
}

const assertSameViews = (table: LockTable, spec: LockSpec, now: number): void => {
  assertSame(table.time, spec.time)
  assertSame(table.hasSessions, spec.hasSessions)
  assertSame(table.nextDeadline(), spec.nextDeadline())
  for (const lock of lockNames) assertSame(table.lock(lock, now), spec.lock(lock, now))
  const listed = lockNames.filter((lock) => spec.lockNames().includes(lock)).map((lock) => spec.lock(lock, now))
  assertSame(allLocks(table, now), listed)
  assertSame(allSessions(table, now), spec.sessions(now))
  assertSameTokens(table, spec)
}

const assertSameTokens = (table: LockTable, spec: LockSpec): void => {
  for (const lock of lockNames) {
    for (let value = Math.max(1, spec.lastToken - 9); value <= spec.lastToken + 1; value++) {
      assertSame(table.check(lock, token(value)), spec.check(lock, token(value)))
    }
  }
}

const allLocks = (table: LockTable, now: number) => {
  const locks = []
  for (let cursor: LockName | null | undefined; cursor !== null;) {
    const page = table.locks({ limit: 2, cursor }, now)
    locks.push(...page.locks)
    cursor = page.cursor
  }
  return locks
}

const allSessions = (table: LockTable, now: number) => {
  const sessions = []
  for (let cursor: number | null | undefined; cursor !== null;) {
    const page = table.sessions({ limit: 2, cursor }, now)
    sessions.push(...page.sessions)
    cursor = page.cursor
  }
  return sessions
}
