/**
 * `holdfast transfer-leader`: transfers leadership to another node, for example before maintenance on the leader.
 */
import { Effect, Option } from "effect"
import { Argument, Command } from "effect/cli"
import { nodeArgument } from "../flags/MemberArguments.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { show } from "../output/Print.ts"
import { withAdminClient } from "../requests/AdminClientSetup.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  node: nodeArgument.pipe(
    Argument.withDescription("The new leader (default: the node with the most up-to-date log)"),
    Argument.optional
  )
}

export const transferLeader = Command.make(
  "transfer-leader",
  flags,
  ({ json, node, nodes }) =>
    withAdminClient(nodes, (client) =>
      Effect.flatMap(
        client.transferLeadership(Option.getOrNull(node)),
        (leadership) => show(json, leadership, `${leadership.leaderId} is the leader in term ${leadership.term}.`)
      ))
).pipe(Command.withDescription("Transfer leadership to another node"))
