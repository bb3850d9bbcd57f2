/**
 * Snapshot and restore never shorten a lease. A restored table honors every lease of the original, and a cluster
 * restored from a backup grants nothing while a lease of the old cluster may still be valid.
 */
import { assert, describe, it } from "@effect/vitest"
import { Arbitrary, Schema } from "effect"
import { type LockTable, makeLockTable } from "../../../src/lock/LockTable.ts"
import { open, queue } from "../support/commands.ts"
import { type Entry, History, lockNames, Player } from "../support/History.ts"
import { endSurvivingSessions } from "../support/restoredGrants.ts"
import { bytesOf, restored } from "../support/snapshots.ts"

/** Applies a history to a table that is restored from its own snapshot before every entry. */
const play = (
  history: ReadonlyArray<Entry>,
  onStep: (table: LockTable, time: number, isTimeAlone: boolean) => void
): LockTable => {
  let table = makeLockTable()
  const player = new Player()
  player.learn(table.apply(0, player.opening()))
  onStep(table, 0, false)
  for (const entry of history) {
    const commands = player.commands(entry)
    table = restored([bytesOf(table)])
    table.apply(player.time, [])
    onStep(table, player.time, true)
    player.learn(table.apply(player.time, commands))
    onStep(table, player.time, false)
  }
  return table
}

interface Lease {
  readonly name: string
  readonly deadline: number
}

/**
 * Returns the leases of sessions that only time can end. That excludes waiting implicit sessions, which end with their
 * wait, and sessions without expiry or in a minimum hold, which end with their last lock.
 */
const sessionsOf = (table: LockTable, now: number): ReadonlyArray<Lease> =>
  table.sessions({ limit: 1_000 }, now).sessions
    .filter(({ expires, kept, label, waits }) => !expires && !kept && (waits === 0 || !label.startsWith("implicit")))
    .map(({ expiresInMs, label }) => ({ name: label, deadline: now + expiresInMs }))

const grantsOf = (table: LockTable, now: number): ReadonlyArray<Lease> =>
  lockNames.flatMap((lock) =>
    table.lock(lock, now).holders.map(({ expiresInMs, token }) => ({
      name: `${lock}#${token}`,
      deadline: now + expiresInMs
    }))
  )

const leasesOf = (table: LockTable, now: number) => [...sessionsOf(table, now), ...grantsOf(table, now)]

/**
 * Asserts that no lease got shorter or outlived its deadline. A lease may get longer, because a grant restarts the TTL
 * of an implicit session.
 */
const assertKept = (before: ReadonlyArray<Lease>, after: ReadonlyArray<Lease>, now: number): void => {
  const deadlines = new Map(after.map(({ deadline, name }) => [name, deadline]))
  for (const { deadline, name } of before) {
    if (deadline >= now) assert.isAtLeast(deadlines.get(name) ?? 0, deadline, name)
    else assert.isUndefined(deadlines.get(name), name)
  }
}

const longest = (leases: ReadonlyArray<Lease>, from: number): number =>
  Math.max(0, ...leases.map(({ deadline }) => deadline - from))

const Delay = Arbitrary.schema(Schema.Literals([0, 1, 7, 60, 1_000]))
const options = { arbitrary: { runs: 60, size: 60 }, timeout: 120_000 }

describe("Leases in random histories with restores", () => {
  it.prop("a snapshot and restore never shortens a lease", { history: History }, ({ history }) => {
    let before: ReadonlyArray<Lease> = []
    play(history, (table, time, isTimeAlone) => {
      const leases = leasesOf(table, time)
      if (isTimeAlone) assertKept(before, leases, time)
      before = leases
    })
  }, options)

  it.prop(
    "a restored cluster withholds grants exactly until every lease in the backup has expired",
    { history: History, delay: Delay },
    ({ delay, history }) => {
      const old = play(history, () => {})
      endSurvivingSessions(old)
      const backup = restored([bytesOf(old)])
      const began = old.time + delay
      const { grantsAfterMillis } = backup.afterRestore({ time: began, tokensAbove: 0, grantNow: false })
      assert.isAtLeast(grantsAfterMillis, longest(leasesOf(old, old.time), old.time))

      const cluster = restored([bytesOf(backup)])
      const asked = lockNames.map((lock) => queue(lock, "new", { lock }))
      assert.lengthOf(cluster.apply(began, [open("new", 100_000), ...asked]), grantsAfterMillis === 0 ? 4 : 1)
      const granted = cluster.nextDeadline()
      if (grantsAfterMillis === 0) return
      assert.strictEqual(granted, began + grantsAfterMillis)
      assert.deepStrictEqual(cluster.apply(granted! - 1, []), [])
      const settled = cluster.apply(granted!, [])
      assert.deepStrictEqual(settled.map(({ request }) => request as string), [...lockNames])
      for (const { reply } of settled) assert.strictEqual(reply._tag, "Granted")
    },
    options
  )
})
