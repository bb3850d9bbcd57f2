/**
 * `holdfast locks`: lists the locks that have holders or waiters, sorted by name. If the prefix names partitions
 * that workers divide, it also shows which worker has which.
 */
import { Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"
import type { LockView } from "../../api/LockEndpoints.ts"
import type { AdminClient } from "../../client/AdminClient.ts"
import { countMax } from "../../client/partitions/Planner.ts"
import { prefixArgument, warnOfWildcard } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { watched, watchFlag } from "../flags/WatchFlag.ts"
import { duration, expiry } from "../output/Format.ts"
import { hasMembers, partitionTable } from "../output/PartitionTable.ts"
import { show } from "../output/Print.ts"
import { type Style, styleFor } from "../output/Style.ts"
import { accountColumn, clientName, type Row, table } from "../output/Table.ts"
import { withAdminClient } from "../requests/AdminClientSetup.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  watch: watchFlag,
  limit: Flag.Int("limit").pipe(
    Flag.withDescription("Maximum number of locks to show (default 1000)"),
    Flag.filter((limit) => limit >= 1, () => "a whole number above 0"),
    Flag.withDefault(1000)
  ),
  prefix: prefixArgument
}

export const locks = Command.make(
  "locks",
  flags,
  ({ json, limit, nodes, prefix: given, watch }) =>
    watched(
      watch,
      withAdminClient(nodes, (client) =>
        Effect.gen(function*() {
          const prefix = Option.getOrElse(given, () => "")
          const { locks, more } = yield* readPages(client, prefix, limit)
          const style = styleFor(process.stdout)
          const workers = json ? "" : yield* workersOf(client, locks, prefix, style)
          yield* show(json, { locks, more }, textOf(locks, more, prefix, style) + workers)
          if (locks.length === 0) yield* warnOfWildcard(prefix)
        }))
    )
).pipe(Command.withDescription("List the locks that have holders or waiters"))

const pageLengthMax = 1000

/** Reads pages of locks until `limit` locks have been read or no more remain. */
const readPages = Effect.fnUntraced(function*(client: AdminClient["Service"], prefix: string, limit: number) {
  const locks: Array<LockView> = []
  let cursor: string | null = null
  do {
    const page: { readonly locks: ReadonlyArray<LockView>; readonly cursor: string | null } = yield* client.listLocks({
      prefix,
      limit: Math.min(limit - locks.length, pageLengthMax),
      cursor
    })
    locks.push(...page.locks)
    cursor = page.cursor
  } while (cursor !== null && locks.length < limit)
  return { locks, more: cursor !== null }
})

/** Reads the partitions separately, so that `--limit` makes none appear to lack a worker. */
const workersOf = (client: AdminClient["Service"], locks: ReadonlyArray<LockView>, prefix: string, style: Style) => {
  const name = prefix.replace(/\/$/, "")
  const members = locks.find((lock) => lock.name === `${name}/members` && hasMembers(lock))
  if (members === undefined) return Effect.succeed("")
  const partitions = readPages(client, `${name}/partitions/`, 2 * countMax)
  return Effect.map(partitions, ({ locks }) => `\n\n${partitionTable(members, locks, style)}`)
}

const textOf = (locks: ReadonlyArray<LockView>, more: boolean, prefix: string, style: Style): string => {
  if (locks.length === 0) return `No lock${prefix === "" ? "" : ` with the prefix ${prefix}`} has holders or waiters.`
  const account = accountColumn(locks.map(({ holders }) => holders[0]))
  const rows = locks.map((lock) => {
    const { cells, color } = rowOf(lock)
    return { color, cells: [...cells, ...account.cell(lock.holders[0])] }
  })
  const header = ["lock", "mode", "holder", "token", "held", "expires in", "waiting", ...account.header]
  const shown = table(header, rows, style)
  return more ? `${shown}\n${style("dim", "… and more; raise --limit to see them")}` : shown
}

const rowOf = ({ holders, lockDelayLeftMs, mode, name, permits, queueLength }: LockView): Row => {
  const [first, ...others] = holders
  const held = first === undefined
    ? [lockDelayLeftMs > 0 ? `(lock-delay ${duration(lockDelayLeftMs)})` : "-", "-", "-", "-"]
    : [
      `${clientName(first)}${others.length === 0 ? "" : ` and ${others.length} more`}`,
      String(first.token),
      duration(first.heldMs),
      expiry(first)
    ]
  return {
    color: first === undefined ? "yellow" : queueLength > 0 ? "magenta" : "green",
    cells: [name, modeOf(mode, permits), ...held, String(queueLength)]
  }
}

const modeOf = (mode: LockView["mode"], permits: number): string => permits > 1 ? `${permits} permits` : mode ?? "-"
