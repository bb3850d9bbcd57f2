/**
 * `holdfast explain`: why an acquire waits: who holds the lock, the order of the queue, and how long it may take.
 */
import { Effect } from "effect"
import { Command } from "effect/cli"
import type { Explanation } from "../../api/LockInsight.ts"
import { deadlockMessage } from "../../client/LockMessages.ts"
import { nameArgument } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { watched, watchFlag } from "../flags/WatchFlag.ts"
import { duration, lasting } from "../output/Format.ts"
import { localTime } from "../output/LocalTime.ts"
import { show } from "../output/Print.ts"
import { type Style, styleFor } from "../output/Style.ts"
import { accountColumn, table, whoOf } from "../output/Table.ts"
import { harmless } from "../output/TerminalEscape.ts"
import { ask } from "../requests/AdminRequests.ts"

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
      ask(nodes, (client) =>
        Effect.flatMap(
          client.explainLock(name),
          (explained) => show(json, explained, textOf(explained, styleFor(process.stdout)))
        ))
    )
).pipe(Command.withDescription("Show who holds a lock, who waits, and how long it may take"))

const textOf = (explained: Explanation, style: Style): string =>
  [
    stateOf(explained, style),
    holdersOf(explained, style),
    keptOf(explained),
    noticesOf(explained),
    queueOf(explained, style),
    explained.circle === undefined ? estimateOf(explained) : harmless(deadlockMessage(explained.name, explained.circle))
  ].filter((part) => part !== "").join("\n\n")

const stateOf = (explained: Explanation, style: Style): string => {
  const { holders, lastToken, lockDelayLeftMs, mode, name, permits, queueLength } = explained
  const lock = style("bold", harmless(name))
  if (holders.length > 0) {
    const taken = holders.reduce((sum, { take = 1 }) => sum + take, 0)
    const how = permits > 1 ? `${taken} of ${permits} permits are taken` : `held, ${mode}`
    return `${lock}: ${how}; ${queueLength === 0 ? "nobody waits" : `${queueLength} wait`}`
  }
  if (lockDelayLeftMs > 0) {
    const left = duration(lockDelayLeftMs)
    // After the loss of a holder there is a last token. So without one this is the delay after a restore from a
    // backup.
    return lastToken === null
      ? `${lock}: free, but this cluster was restored from a backup and grants nothing for ${left}`
      : `${lock}: held back for ${left} after a holder that was lost`
  }
  return `${lock}: free${lastToken === null ? "" : `; its last token was ${lastToken}`}`
}

const holdersOf = ({ holders }: Explanation, style: Style): string => {
  if (holders.length === 0) return ""
  const account = accountColumn(holders)
  return table(
    ["holder", "mode", "token", "held", "expires in", "value", ...account.header],
    holders.map(({ heldMs, mode, token, value, ...who }) => ({
      color: "green",
      cells: [
        whoOf(who),
        mode,
        String(token),
        duration(heldMs),
        lasting(who),
        value ?? "-",
        ...account.cell(who)
      ]
    })),
    style
  )
}

const keptOf = ({ holders }: Explanation): string =>
  holders.filter(({ kept }) => kept).map(({ expiresInMs, token }) =>
    `Kept until ${localTime(Date.now() + expiresInMs)}: the work of token ${token} has ended.`
  ).join("\n")

const noticesOf = ({ notices = [] }: Explanation): string =>
  notices.map(({ by, endsInMs, reason, token }) => {
    const why = reason === undefined ? "" : `: ${reason}`
    return harmless(`${by || "Somebody"} wants token ${token} back within ${duration(endsInMs)}${why}`)
  }).join("\n")

const queueOf = ({ queue }: Explanation, style: Style): string => {
  if (queue.length === 0) return ""
  const account = accountColumn(queue)
  return table(
    ["waiting", "place", "mode", "waited", "waits at least", "may take", ...account.header],
    queue.map(({ estimatedWaitMs, mode, position, waitEndsInMs, waitedMs, ...who }) => ({
      color: "yellow",
      cells: [
        whoOf(who),
        String(position),
        mode,
        duration(waitedMs),
        duration(waitEndsInMs),
        estimatedWaitMs === null ? "?" : duration(estimatedWaitMs),
        ...account.cell(who)
      ]
    })),
    style
  )
}

const estimateOf = ({ estimate, holders, queue }: Explanation): string => {
  const { atMostMs, holdsSeen, typicalHoldMs, waitMs } = estimate
  const isKnown = queue.length === 0 && holders.every(({ kept }) => kept)
  if (holders.length === 0 || isKnown) return ""
  if (waitMs === null || typicalHoldMs === null) return "The wait cannot be estimated yet."
  const most = atMostMs === null ? "" : `, and at most ${duration(atMostMs)}`
  const seen = holdsSeen === 1
    ? "the holder before kept it for"
    : `half of the last ${holdsSeen} holders kept it for up to`
  return `A new request may wait for about ${duration(waitMs)}${most}: ${seen} ${duration(typicalHoldMs)}.`
}
