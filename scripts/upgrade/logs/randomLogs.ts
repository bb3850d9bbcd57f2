/**
 * Generates random logs for a release, using the command generators from the tests of that release. Some logs also
 * create, limit and revoke accounts.
 */
import { Arbitrary, Schema } from "effect"
import type { AccessCommand } from "../../../src/access/AccessCommand.ts"
import type { Note } from "../../../src/lock/EventRecorder.ts"
import type { Settled } from "../../../src/lock/LockReply.ts"
import type { Command } from "../../../src/node/Command.ts"
import type * as Histories from "../../../test/lock/support/History.ts"

export interface LogEntry {
  readonly time: number
  readonly commands: ReadonlyArray<Command>
  readonly note: Note | undefined
}

/** Yields the entries in order. The next requests of a client depend on the replies to the previous entry. */
export type Log = Generator<LogEntry, void, ReadonlyArray<Settled>>

/**
 * The first release has no accounts. If it writes the log itself (`isOwn`), the first entries may lack a note, as they
 * do until that release has been in contact with every member.
 */
export const randomLogs = (histories: typeof Histories, isOwn: boolean): Arbitrary.Arbitrary<() => Log> => {
  const isFirst = (histories.withAccounts as unknown) === undefined
  const parts = Arbitrary.all({
    history: histories.History,
    actions: isFirst ? Arbitrary.Constant([]) : Arbitrary.array(Arbitrary.schema(AccessAction), { maxLength: 60 }),
    entriesWithoutNote: isFirst && isOwn ? Arbitrary.schema(Schema.Literals([0, 9])) : Arbitrary.Constant(0)
  })
  return Arbitrary.map(parts, (parts) => () => logOf(histories, parts))
}

const AccessAction = Schema.Literals(["none", "", " ", "-", "key", "limits", "revoke", "revoke now", "close", "open"])
type AccessAction = typeof AccessAction.Type

interface LogParts {
  readonly history: ReadonlyArray<Histories.Entry>
  readonly actions: ReadonlyArray<AccessAction>
  readonly entriesWithoutNote: number
}

const logOf = function*(histories: typeof Histories, { actions, history, entriesWithoutNote }: LogParts): Log {
  const player = new histories.Player()
  const hasAccounts = actions.length > 0
  const entryAt = (at: number, commands: ReturnType<typeof player.commands>): LogEntry => ({
    time: player.time,
    commands: hasAccounts ? [...accessCommands(actions[at], at), ...histories.withAccounts(commands)] : commands,
    note: at < entriesWithoutNote ? undefined : { wallMillis: 1_800_000_000_000 + player.time, historyMax: 20 }
  })
  player.learn(yield entryAt(0, player.opening()))
  for (const [before, entry] of history.entries()) player.learn(yield entryAt(before + 1, player.commands(entry)))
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
