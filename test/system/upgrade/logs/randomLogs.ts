/**
 * Generates random logs for a release, using the command generators from the tests of that release. Some logs also
 * create, limit and revoke accounts, or contain the transactions of Redis and etcd clients.
 */
import { Arbitrary, Schema } from "effect"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import type { AccessCommand } from "../../../../src/access/AccessCommand.ts"
import type { Note } from "../../../../src/lock/EventRecorder.ts"
import type { LockCommand } from "../../../../src/lock/LockCommand.ts"
import type { Settled } from "../../../../src/lock/LockReply.ts"
import type * as Tables from "../../../../src/lock/LockTable.ts"
import type { Command } from "../../../../src/node/Command.ts"
import { Rng } from "../../../../src/sim/Rng.ts"
import type * as Histories from "../../../lock/support/History.ts"
import type * as Transactions from "../../../lock/support/transactions.ts"

export interface LogEntry {
  readonly time: number
  readonly commands: ReadonlyArray<Command>
  readonly note: Note | undefined
}

/** Yields the entries in order. The next requests of a client depend on the replies to the previous entry. */
export type Log = Generator<LogEntry, void, ReadonlyArray<Settled>>

/** The generators of a release. Those of transactions exist since 0.2.0. */
export type Generators = typeof Histories & typeof Tables & Partial<typeof Transactions>

export const loadGenerators = async (directory: string): Promise<Generators> => {
  const files = ["src/lock/LockTable.ts", "test/lock/support/transactions.ts", "test/lock/support/History.ts"]
  const paths = files.map((file) => join(directory, file)).filter((path) => existsSync(path))
  return Object.assign({}, ...await Promise.all(paths.map((path) => import(pathToFileURL(path).href))))
}

/**
 * The first release has no accounts. If it writes the log itself (`isOwn`), the first entries may lack a note, as they
 * do until that release has been in contact with every member.
 */
export const randomLogs = (histories: Generators, isOwn: boolean): Arbitrary.Arbitrary<() => Log> => {
  const isFirst = (histories.withAccounts as unknown) === undefined
  const parts = Arbitrary.all({
    history: histories.History,
    actions: isFirst ? Arbitrary.Constant([]) : Arbitrary.array(Arbitrary.schema(AccessAction), { maxLength: 60 }),
    entriesWithoutNote: isFirst && isOwn ? Arbitrary.schema(Schema.Literals([0, 9])) : Arbitrary.Constant(0)
  })
  if (histories.randomTransaction === undefined) {
    return Arbitrary.map(parts, (parts) => () => logOf(histories, parts, 0))
  }
  const seeds = Arbitrary.schema(Schema.Literals([0, 1, 2, 3]))
  return Arbitrary.map(Arbitrary.all({ parts, seed: seeds }), ({ parts, seed }) => () => logOf(histories, parts, seed))
}

const AccessAction = Schema.Literals(["none", "", " ", "-", "key", "limits", "revoke", "revoke now", "close", "open"])
type AccessAction = typeof AccessAction.Type

interface LogParts {
  readonly history: ReadonlyArray<Histories.Entry>
  readonly actions: ReadonlyArray<AccessAction>
  readonly entriesWithoutNote: number
}

/** `transactionSeed` is 0 for a log without transactions. */
const logOf = function*(
  histories: Generators,
  { actions, entriesWithoutNote, history }: LogParts,
  transactionSeed: number
): Log {
  const player = new histories.Player()
  const hasAccounts = actions.length > 0
  const entryAt = (at: number, commands: ReturnType<typeof player.commands>): LogEntry => ({
    time: player.time,
    commands: hasAccounts ? [...accessCommands(actions[at], at), ...histories.withAccounts(commands)] : commands,
    note: at < entriesWithoutNote ? undefined : { wallMillis: 1_800_000_000_000 + player.time, historyMax: 20 }
  })
  const withTransaction = transactionsOf(histories, transactionSeed)
  player.learn(yield entryAt(0, withTransaction(player.opening(), 0)))
  for (const [before, entry] of history.entries()) {
    player.learn(yield entryAt(before + 1, withTransaction(player.commands(entry), player.time)))
  }
}

/** Returns a function that appends a transaction to an entry. A separate table lets it fit the current state. */
const transactionsOf = ({ makeLockTable, randomTransaction }: Generators, seed: number) => {
  if (seed === 0) return (commands: ReadonlyArray<LockCommand>) => commands
  const [table, rng] = [makeLockTable(), new Rng(seed)]
  let count = 0
  return (commands: ReadonlyArray<LockCommand>, time: number): ReadonlyArray<LockCommand> => {
    table.apply(time, commands)
    const transaction = randomTransaction!(table, `transaction ${count++}`, () => rng.next())
    table.apply(time, [transaction])
    return [...commands, transaction]
  }
}

const accessCommands = (action: AccessAction | undefined, at: number): ReadonlyArray<AccessCommand> => {
  const origin = { request: `access ${at}`, by: "operator", from: "127.0.0.1" }
  const account = { ...origin, account: "crew" }
  const may = ["acquire:*"]
  switch (action) {
    case "key":
      return [{ _tag: "MakeKey", ...account, may, hash: `hash ${at}`, endsAt: null, limits: { sessions: 4, locks: 6 } }]
    case "limits":
      return [{ _tag: "SetRights", ...account, may, limits: { sessions: 0, waiters: 3 } }]
    case "revoke":
      return [{ _tag: "Revoke", ...account, key: null }]
    case "revoke now":
      return [{ _tag: "Revoke", ...account, key: null, now: true }]
    case "close":
      return [{ _tag: "Close", ...origin }]
    case "open":
      return [{ _tag: "Open", ...origin }]
    default:
      return []
  }
}
