/**
 * `holdfast explain`: shows a lock's holders, its queue, the estimated wait, its latest run keys and its latest losses.
 */
import { Effect, Struct } from "effect"
import { Command } from "effect/cli"
import type { Losses } from "../../api/ClientEndpoints.ts"
import type { Explanation } from "../../api/ExplainAndHistorySchemas.ts"
import { deadlockMessage } from "../../client/LockErrorMessages.ts"
import { nameArgument } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { watched, watchFlag } from "../flags/WatchFlag.ts"
import { duration, expiry } from "../output/Format.ts"
import { localTime } from "../output/LocalTime.ts"
import { lossesOfLock } from "../output/LossList.ts"
import { show } from "../output/Print.ts"
import { completionTable, runKeyColumn } from "../output/RunKeys.ts"
import { type Style, styleFor } from "../output/Style.ts"
import { accountColumn, clientName, table } from "../output/Table.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { withAdminClient } from "../requests/AdminClientSetup.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  watch: watchFlag,
  name: nameArgument
}

export const explain = Command.make(
  "explain",
  flags,
  ({ json, name, nodes, watch }) =>
    watched(
      watch,
      withAdminClient(nodes, (client) =>
        Effect.gen(function*() {
          const lock = yield* client.explainLock(name)
          const list = yield* client.lockLosses(name)
          const explained = { ...lock, ...Struct.omit(list, ["causes", "truncated"]) }
          yield* show(json, explained, textOf(lock, list, styleFor(process.stdout)))
        }))
    )
).pipe(Command.withDescription("Show a lock's holders, waiters, estimated wait and latest losses"))

const textOf = (explained: Explanation, losses: Losses, style: Style): string =>
  [
    stateOf(explained, style),
    holdersOf(explained, style),
    minimumHoldsOf(explained),
    noticesOf(explained),
    queueOf(explained, style),
    explained.circle === undefined
      ? estimateOf(explained)
      : escapeForTerminal(deadlockMessage(explained.name, explained.circle)),
    completionsOf(explained, style),
    lossesOf(explained, losses, style)
  ].filter((part) => part !== "").join("\n\n")

const stateOf = (explained: Explanation, style: Style): string => {
  const { holders, lastToken, lockDelayLeftMs, mode, name, permits, queueLength } = explained
  const lock = style("bold", escapeForTerminal(name))
  if (holders.length > 0) {
    const taken = holders.reduce((sum, { take = 1 }) => sum + take, 0)
    const how = permits > 1 ? `${taken} of ${permits} permits are taken` : `held, ${mode}`
    return `${lock}: ${how}; ${queueLength === 0 ? "no waiters" : `${queueLength} waiting`}`
  }
  if (lockDelayLeftMs > 0) {
    const left = duration(lockDelayLeftMs)
    // A normal lock-delay always has a last token. A delay without one is the waiting period after a restore.
    return lastToken === null
      ? `${lock}: free, but the cluster was restored from a backup and grants no locks for another ${left}`
      : `${lock}: in lock-delay for another ${left}, because its holder was lost`
  }
  return `${lock}: free${lastToken === null ? "" : `; its last token was ${lastToken}`}`
}

const holdersOf = ({ holders }: Explanation, style: Style): string => {
  if (holders.length === 0) return ""
  const account = accountColumn(holders)
  const runKey = runKeyColumn(holders)
  return table(
    ["holder", "mode", "token", "held", "expires in", "value", ...runKey.header, ...account.header],
    holders.map(({ heldMs, mode, token, value, ...claim }) => ({
      color: "green",
      cells: [
        clientName(claim),
        mode,
        String(token),
        duration(heldMs),
        expiry(claim),
        value ?? "-",
        ...runKey.cell(claim),
        ...account.cell(claim)
      ]
    })),
    style
  )
}

const minimumHoldsOf = ({ holders }: Explanation): string =>
  holders.filter(({ kept }) => kept).map(({ expiresInMs, token }) =>
    `Minimum hold until ${localTime(Date.now() + expiresInMs)}: the holder of token ${token} has finished.`
  ).join("\n")

const noticesOf = ({ notices = [] }: Explanation): string =>
  notices.map(({ by, endsInMs, reason, token }) => {
    const why = reason === undefined ? "" : `: ${reason}`
    return escapeForTerminal(
      `${by || "Another client"} is force-releasing token ${token} in ${duration(endsInMs)}${why}`
    )
  }).join("\n")

const queueOf = ({ queue }: Explanation, style: Style): string => {
  if (queue.length === 0) return ""
  const account = accountColumn(queue)
  const runKey = runKeyColumn(queue)
  return table(
    ["waiting", "position", "mode", "waited", "times out in", "estimated wait", ...runKey.header, ...account.header],
    queue.map(({ estimatedWaitMs, mode, position, waitEndsInMs, waitedMs, ...claim }) => ({
      color: "yellow",
      cells: [
        clientName(claim),
        String(position),
        mode,
        duration(waitedMs),
        duration(waitEndsInMs),
        estimatedWaitMs === null ? "?" : duration(estimatedWaitMs),
        ...runKey.cell(claim),
        ...account.cell(claim)
      ]
    })),
    style
  )
}

const completionsShown = 5

const completionsOf = ({ completions = [] }: Explanation, style: Style): string => {
  const more = completions.length - completionsShown
  const rest = more > 0 ? `\nand ${more} more: see holdfast history` : ""
  return completionTable(completions.slice(0, completionsShown), style) + rest
}

/** Returns nothing for a lock that shows no sign of use, unless its losses may be missing. */
const lossesOf = ({ estimate, lastToken, name }: Explanation, list: Losses, style: Style): string => {
  const { coverage, expiries = [], losses, missingNodes } = list
  const isEmpty = losses.length + expiries.length + missingNodes.length === 0
  const isUnused = lastToken === null && estimate.holdsSeen === 0
  return isUnused && isEmpty && coverage?.expiriesMs === null ? "" : lossesOfLock(name, list, style)
}

const estimateOf = ({ estimate, holders, queue }: Explanation): string => {
  const { atMostMs, holdsSeen, typicalHoldMs, waitMs } = estimate
  const isKnown = queue.length === 0 && holders.every(({ kept }) => kept)
  if (holders.length === 0 || isKnown) return ""
  if (waitMs === null || typicalHoldMs === null) return "The wait cannot be estimated yet."
  const most = atMostMs === null ? "" : `, and at most ${duration(atMostMs)}`
  const seen = holdsSeen === 1
    ? "the previous hold lasted"
    : `the median of the last ${holdsSeen} holds is`
  return `A new request can expect to wait about ${duration(waitMs)}${most}: ${seen} ${duration(typicalHoldMs)}.`
}
