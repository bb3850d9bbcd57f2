/**
 * `holdfast losses`: lists recent losses: those that clients reported, and the expiries that the cluster saw.
 */
import { Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"
import { durationFlag } from "../flags/DurationFlag.ts"
import { prefixArgument, warnOfWildcard } from "../flags/LockFlags.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { watched, watchFlag } from "../flags/WatchFlag.ts"
import { lossList } from "../output/LossList.ts"
import { show } from "../output/Print.ts"
import { styleFor } from "../output/Style.ts"
import { withAdminClient } from "../requests/AdminClientSetup.ts"

const limitMax = 1_000

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  watch: watchFlag,
  periodMs: durationFlag("since").pipe(
    Flag.withDescription("How far to look back (default 1h)"),
    Flag.filter((millis) => millis >= 1 && Number.isSafeInteger(millis), () => "a duration above 0, such as 15m"),
    Flag.withDefault(3_600_000)
  ),
  limit: Flag.Int("limit").pipe(
    Flag.withDescription("Maximum number of losses to list (default 10); the summary counts all of them"),
    Flag.filter((limit) => limit >= 1 && limit <= limitMax, () => `a whole number from 1 to ${limitMax}`),
    Flag.withDefault(10)
  ),
  prefix: prefixArgument
}

export const losses = Command.make(
  "losses",
  flags,
  ({ json, limit, nodes, periodMs, prefix, watch }) =>
    watched(
      watch,
      withAdminClient(
        nodes,
        Effect.fnUntraced(function*(client) {
          const query = { prefix: Option.getOrElse(prefix, () => ""), periodMs, limit }
          const list = yield* client.listLosses(query)
          yield* show(json, list, lossList(list, query, styleFor(process.stdout)))
          if (!list.causes?.length) yield* warnOfWildcard(query.prefix)
        })
      )
    )
).pipe(Command.withDescription("List the locks that were lost recently, by cause, lock and client"))
