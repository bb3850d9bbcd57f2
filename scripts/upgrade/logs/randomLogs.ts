/**
 * Logs of a release, drawn at random. The tests of that release know what its clients can ask for, and draw it. In some
 * logs there are accounts too, which get keys, limits and rights, and lose them.
 */
import { Arbitrary, Schema } from "effect"
import type { AccessCommand } from "../../../src/access/AccessCommand.ts"
import type { Note } from "../../../src/lock/Chronicle.ts"
import type { Settled } from "../../../src/lock/LockReply.ts"
import type { Command } from "../../../src/node/Command.ts"
import type * as Histories from "../../../test/lock/support/History.ts"

export interface Given {
  readonly time: number
  readonly commands: ReadonlyArray<Command>
  readonly note: Note | undefined
}

/** The entries one after the other. What a client asks next depends on the answers to the last one. */
export type Log = Generator<Given, void, ReadonlyArray<Settled>>

/**
 * The first release has no accounts. If it writes the log itself, as `isOwn` says, the first entries may lack a note:
 * so it does until it has heard from all members.
 */
export const randomLogs = (histories: typeof Histories, isOwn: boolean): Arbitrary.Arbitrary<() => Log> => {
  const isFirst = (histories.withAccounts as unknown) === undefined
  const drawn = Arbitrary.all({
    history: histories.History,
    deeds: isFirst ? Arbitrary.Constant([]) : Arbitrary.array(Arbitrary.schema(Deed), { maxLength: 60 }),
    unnoted: isFirst && isOwn ? Arbitrary.schema(Schema.Literals([0, 9])) : Arbitrary.Constant(0)
  })
  return Arbitrary.map(drawn, (parts) => () => logOf(histories, parts))
}

const Deed = Schema.Literals(["none", "", " ", "-", "key", "limits", "revoke", "revoke now", "close", "open"])
type Deed = typeof Deed.Type

interface Drawn {
  readonly history: ReadonlyArray<Histories.Entry>
  readonly deeds: ReadonlyArray<Deed>
  readonly unnoted: number
}

const logOf = function*(histories: typeof Histories, { deeds, history, unnoted }: Drawn): Log {
  const player = new histories.Player()
  const hasAccounts = deeds.length > 0
  const given = (at: number, commands: ReturnType<typeof player.commands>): Given => ({
    time: player.time,
    commands: hasAccounts ? [...done(deeds[at], at), ...histories.withAccounts(commands)] : commands,
    note: at < unnoted ? undefined : { wallMillis: 1_800_000_000_000 + player.time, historyMax: 20 }
  })
  player.learn(yield given(0, player.opening()))
  for (const [before, entry] of history.entries()) player.learn(yield given(before + 1, player.commands(entry)))
}

const done = (deed: Deed | undefined, at: number): ReadonlyArray<AccessCommand> => {
  const asked = { request: `access ${at}`, by: "operator", from: "127.0.0.1" }
  const account = { ...asked, account: "crew" }
  const may = ["acquire:*"]
  switch (deed) {
    case "key":
      return [{ _tag: "MakeKey", ...account, may, hash: `hash ${at}`, endsAt: null, limits: { sessions: 4, locks: 6 } }]
    case "limits":
      return [{ _tag: "SetRights", ...account, may, limits: { sessions: 0, waiters: 3 } }]
    case "revoke":
      return [{ _tag: "Revoke", ...account, key: null }]
    case "revoke now":
      return [{ _tag: "Revoke", ...account, key: null, now: true }]
    case "close":
      return [{ _tag: "Close", ...asked }]
    case "open":
      return [{ _tag: "Open", ...asked }]
    default:
      return []
  }
}
