/**
 * Snapshots of random histories: read incrementally while entries are applied, and restored partway through.
 *
 * An incrementally read snapshot must be byte-identical to one read all at once. The histories contain every
 * command, so this exposes a mutation that bypasses copy-on-write.
 */
import { assert, describe, it } from "@effect/vitest"
import { Arbitrary, Effect, Record, Schema } from "effect"
import type { LockCommand } from "../../../src/lock/LockCommand.ts"
import { type LockTable, makeLockTable, type SnapshotReader } from "../../../src/lock/LockTable.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { open } from "../support/commands.ts"
import { type Entry, History, Player } from "../support/History.ts"
import { withRunKeys } from "../support/runKeys.ts"
import { bytesOf, restored, snapshotChunksOf } from "../support/snapshots.ts"
import { randomTransaction } from "../support/transactions.ts"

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

/** Assigns an account to some new sessions, and to the others when they are renewed. */
const withAccount = (command: LockCommand): LockCommand => {
  if (command._tag === "OpenSession") return command.session === "ann" ? { ...command, account: "worker" } : command
  if (command._tag === "RenewSession") return { ...command, account: "late" }
  if (command._tag !== "Acquire" || command.implicitSession === undefined) return command
  return { ...command, implicitSession: { ...command.implicitSession, account: command.session.slice(-1) } }
}

type Generator = (
  turn: { readonly table: LockTable; readonly player: Player; readonly entry: Entry; readonly rng: Rng }
) => ReadonlyArray<LockCommand>

const moves: Generator = ({ entry, player }) => player.commands(entry)
const runKeys: Generator = (turn) => turn.rng.chance(0.5) ? withRunKeys(moves(turn)) : []
const transactions: Generator = ({ rng, table }) => [randomTransaction(table, `t${rng.next()}`, () => rng.next())]
const ticks: Generator = ({ rng }) => rng.chance(0.1) ? [{ _tag: "Tick" }] : []

/** A new command does not compile until it has a generator, and a test checks that the generator produces it. */
const generators: Readonly<Record<LockCommand["_tag"], Generator>> = {
  OpenSession: moves,
  RenewSession: moves,
  EndSession: moves,
  Acquire: moves,
  Release: moves,
  SetValue: moves,
  Abandon: moves,
  Free: moves,
  Forget: runKeys,
  Transact: transactions,
  TransactBatch: transactions,
  KeyTxn: transactions,
  Tick: ticks
}

type Step = (apply: (to: LockTable) => unknown, commands: ReadonlyArray<LockCommand>) => void

/** Applies a history entry by entry to the table, and to any other table that `step` chooses. */
const play = (table: LockTable, history: ReadonlyArray<Entry>, rng: Rng, step: Step) => {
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
    }, commands)
  enter(player.opening())
  // The first transaction raises the snapshot format, so only `moves` runs before this entry.
  const upgradeAt = rng.between(0, history.length)
  history.forEach((entry, at) => {
    for (const generate of at < upgradeAt ? [moves] : new Set(Record.values(generators))) {
      const commands = generate({ table, player, entry, rng })
      if (generate === moves || commands.length > 0) enter(commands)
    }
  })
}

const given = {
  history: History,
  seed: Arbitrary.schema(Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 1e6 })))
}
const options = { arbitrary: { runs: 300, size: 60 }, timeout: 120_000 }

describe("Snapshots of random histories", () => {
  it.effect("the histories contain every command", () =>
    Effect.gen(function*() {
      const seen = new Set<string>()
      const rng = new Rng(1)
      for (const history of yield* Arbitrary.sampleEffect(History, { count: 30, size: 60, seed: 1 })) {
        const table = makeLockTable()
        play(table, history, rng, (apply, commands) => {
          apply(table)
          for (const { _tag } of commands) seen.add(_tag)
        })
      }
      assert.sameMembers([...seen], Record.keys(generators))
    }))

  // A snapshot copies a record only once, so in a longer read an earlier command can hide a missing copy.
  it.prop("an entry does not change a snapshot that has just started", given, ({ history, seed }) => {
    const table = startingTable(seed % 2 === 0)
    play(table, history, new Rng(seed), (apply) => {
      const reading = new IncrementalReader(table, 4_096)
      apply(table)
      assert.isTrue(reading.read(Infinity))
    })
  }, options)

  it.prop("a snapshot is byte-identical when entries are applied while it is read", given, ({ history, seed }) => {
    const rng = new Rng(seed)
    const table = startingTable(seed % 2 === 0)
    const begin = () => new IncrementalReader(table, rng.between(1, 60))
    let reading = begin()
    play(table, history, rng, (apply) => {
      apply(table)
      if (reading.read(rng.between(0, 3))) reading = begin()
    })
    assert.isTrue(reading.read(Infinity))
  }, options)

  it.prop("a table restored from a snapshot behaves like the original", given, ({ history, seed }) => {
    const rng = new Rng(seed)
    const table = startingTable(seed % 2 === 0)
    let copy = restored([bytesOf(table)])
    play(table, history, rng, (apply) => {
      assert.deepStrictEqual(apply(copy), apply(table))
      assert.deepStrictEqual(copy.takeEvents(), table.takeEvents())
      assert.strictEqual(copy.digest(), table.digest())
      assert.strictEqual(copy.nextDeadline(), table.nextDeadline())
      assert.strictEqual(copy.hasSessions, table.hasSessions)
      if (rng.chance(0.8)) return
      const bytes = bytesOf(copy)
      assert.isTrue(bytes.equals(bytesOf(table)))
      copy = restored([bytes])
    })
  }, options)
})
