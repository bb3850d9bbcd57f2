/**
 * `holdfast members`: lists, adds and removes the members of the cluster.
 */
import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import type { Members } from "../../api/ClusterEndpoints.ts"
import { UsageError } from "../CommandErrors.ts"
import { addressArgument, newNodeArgument, nodeArgument } from "../flags/MemberArguments.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { show } from "../output/Print.ts"
import { styleFor } from "../output/Style.ts"
import { type Row, table } from "../output/Table.ts"
import { withAdminClient } from "../requests/AdminClientSetup.ts"

const flags = { nodes: nodesFlag, json: jsonFlag }

const node = nodeArgument.pipe(Argument.withDescription("The node ID"))

const list = Command.make(
  "list",
  flags,
  ({ json, nodes }) =>
    withAdminClient(
      nodes,
      (client) => Effect.flatMap(client.members, (members) => show(json, inOrder(members), membersTable(members)))
    )
).pipe(
  Command.withDescription("List the members, as seen by the responding node")
)

const addFlags = {
  ...flags,
  node: newNodeArgument.pipe(Argument.withDescription("The node ID")),
  raft: addressArgument.pipe(Argument.withDescription("The node's Raft address"))
}

const add = Command.make(
  "add",
  addFlags,
  ({ json, node: nodeId, nodes, raft }) =>
    withAdminClient(nodes, (client) =>
      Effect.gen(function*() {
        yield* rejectNonRaftPort(yield* client.members, raft)
        yield* client.addMember({ nodeId, raft })
        const text = `Added ${nodeId} at ${raft}. It becomes a voter once it has caught up.`
        yield* show(json, { nodeId, raft }, text)
      }))
).pipe(Command.withDescription("Add a node; start it with an empty data directory"))

const portOf = (address: string | null): string | undefined => address?.slice(address.lastIndexOf(":") + 1)

/** Rejects a Raft address whose port the members use only for HTTP or RPC, which is almost certainly a mistake. */
const rejectNonRaftPort = ({ members }: Members, given: string): Effect.Effect<void, UsageError> => {
  const port = portOf(given)
  const found = members.find(({ http, rpc }) => [portOf(http), portOf(rpc)].includes(port))
  if (found === undefined || members.some(({ raft }) => portOf(raft) === port)) return Effect.void
  const { http, nodeId, raft } = found
  const what = `${port} is the ${portOf(http) === port ? "HTTP" : "RPC"} port of ${nodeId}`
  return Effect.fail(
    new UsageError({ message: `${what}, whose Raft port is ${portOf(raft)}: give the Raft port of the new node` })
  )
}

const remove = Command.make(
  "remove",
  { ...flags, node },
  ({ json, node: nodeId, nodes }) =>
    withAdminClient(
      nodes,
      (client) =>
        Effect.andThen(client.removeMember(nodeId), show(json, { nodeId, removed: true }, `Removed ${nodeId}.`))
    )
).pipe(
  Command.withDescription("Remove a node, whether or not it is running")
)

export const members = Command.make("members").pipe(
  Command.withDescription("List, add and remove the members of the cluster"),
  Command.withSubcommands([list, add, remove])
)

/** Orders the JSON fields as the HTTP API does, because the binary RPC encoding does not preserve field order. */
const inOrder = ({ leaderId, members }: Members) => ({
  leaderId,
  members: members.map(({ http, nodeId, raft, rpc, self, voter }) => ({ nodeId, raft, http, rpc, voter, self }))
})

const membersTable = ({ leaderId, members }: Members): string =>
  table(
    ["node", "role", "Raft", "HTTP", "RPC"],
    members.map(({ http, nodeId, raft, rpc, voter }): Row => {
      const role = nodeId === leaderId ? "leader" : voter ? "voter" : "learner"
      return { color: colors[role], cells: [nodeId, role, raft, http ?? "-", rpc ?? "-"] }
    }),
    styleFor(process.stdout)
  )

const colors = { leader: "green", voter: "cyan", learner: "yellow" } as const
