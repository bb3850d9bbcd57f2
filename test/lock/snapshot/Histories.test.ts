/**
 * Snapshots of random histories: read incrementally while entries are applied, and restored partway through.
 *
 * An incrementally read snapshot must be byte-identical to one read all at once. This exposes any mutation that
 * bypasses copy-on-write.
 */
import { assert, describe, it } from "@effect/vitest"
import { Arbitrary, Schema } from "effect"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import { type LockTable, makeLockTable, type SnapshotReader } from "../../../src/lock/LockTable.ts"
import { open } from "../support/commands.ts"
import { type Entry, History, Player } from "../support/History.ts"
import { bytesOf, restored, snapshotChunksOf } from "../support/snapshots.ts"

/** A snapshot that is being read. */
class IncrementalReader {
  /** A snapshot of the same state, read all at once. */
  readonly #expected: Buffer
  readonly #reader: SnapshotReader
  readonly #chunks: Array<Uint8Array> = []

  /** `blockBytes` is small, so that each chunk contains only one or a few records. */
  constructor(table: LockTable, blockBytes: number) {
    this.#expected = Buffer.concat(snapshotChunksOf(table.snapshot(blockBytes)))
    this.#reader = table.snapshot(blockBytes)
  }

  /** Reads up to `count` chunks. At the end of the snapshot, compares the bytes and returns true. */
  read(count: number): boolean {
    for (let left = count; left > 0; left--) {
      const chunk = this.#reader.next()
      if (chunk === null) {
        assert.isTrue(Buffer.concat(this.#chunks).equals(this.#expected))
        return true
      }
      this.#chunks.push(chunk.slice())
    }
    return false
  }
}

const numbers = (seed: number) => {
  let state = seed
  return () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0
    return state / 0x1_0000_0000
  }
}

/** A new table, or one restored from a backup, which withholds grants for a while. */
const startingTable = (isBackup: boolean): LockTable => {
  const table = makeLockTable()
  if (!isBackup) return table
  table.apply(0, [open("of the old cluster", 60)])
  table.afterRestore({ time: 0, tokensAbove: 0, grantNow: false })
  return table
}

const limitsOf = (account: string) => account === "worker" ? { locks: 5, waiters: 2 } : { sessions: 2 }

/** Occasionally revokes an account's keys, and sometimes also ends its grants immediately. */
const revokedBy = ([first]: ReadonlyArray<LockCommand>) =>
  first?._tag === "Free" && first.withinMs > 0 ? [{ account: "worker", by: "ops", isNow: first.withinMs > 50 }] : []

/** Assigns an account to some clients. */
const withAccount = (command: LockCommand): LockCommand => {
  if (command._tag === "OpenSession") return command.session === "ann" ? { ...command, account: "worker" } : command
  if (command._tag !== "Acquire" || command.implicitSession === undefined) return command
  return { ...command, implicitSession: { ...command.implicitSession, account: command.session.slice(-1) } }
}

/** Applies a history entry by entry to the table, and to any other table that `step` chooses. */
const play = (table: LockTable, history: ReadonlyArray<Entry>, step: (apply: (to: LockTable) => unknown) => void) => {
  const player = new Player()
  const enter = (commands: ReadonlyArray<LockCommand>) =>
    step((to) => {
      to.limit(limitsOf)
      const settled = to.apply(player.time, commands.map(withAccount), {
        wallMillis: 1_800_000_000_000 + player.time,
        historyMax: 7
      }, revokedBy(commands))
      if (to === table) player.learn(settled)
      return settled
    })
  enter(player.opening())
  for (const entry of history) enter(player.commands(entry))
}

const given = { history: History, seed: Arbitrary.schema(Schema.Literals([1, 2, 3, 5, 8, 13, 21, 34])) }
const options = { arbitrary: { runs: 300, size: 60 }, timeout: 120_000 }

describe("Snapshots of random histories", () => {
  it.prop("a snapshot is byte-identical when entries are applied while it is read", given, ({ history, seed }) => {
    const chance = numbers(seed)
    const table = startingTable(seed % 2 === 0)
    const begin = () => new IncrementalReader(table, 1 + Math.floor(chance() * 60))
    let reading = begin()
    play(table, history, (apply) => {
      apply(table)
      if (reading.read(Math.floor(chance() * 4))) reading = begin()
    })
    assert.isTrue(reading.read(Infinity))
  }, options)

  it.prop("a table restored from a snapshot behaves like the original", given, ({ history, seed }) => {
    const chance = numbers(seed)
    const table = startingTable(seed % 2 === 0)
    let copy = restored([bytesOf(table)])
    play(table, history, (apply) => {
      assert.deepStrictEqual(apply(copy), apply(table))
      assert.deepStrictEqual(copy.takeEvents(), table.takeEvents())
      assert.strictEqual(copy.digest(), table.digest())
      assert.strictEqual(copy.nextDeadline(), table.nextDeadline())
      assert.strictEqual(copy.hasSessions, table.hasSessions)
      if (chance() > 0.2) return
      const bytes = bytesOf(copy)
      assert.isTrue(bytes.equals(bytesOf(table)))
      copy = restored([bytes])
    })
  }, options)
})
