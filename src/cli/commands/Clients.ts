/**
 * `holdfast clients`: lists the clients of all nodes, after a summary by library, version and transport. The clients
 * that cause an overload come last, where a long list does not hide them.
 */
import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import {
  type Client,
  type ClientGroup,
  type ClientLoad,
  type ClientQuery,
  loadFields,
  transports
} from "../../api/ClientEndpoints.ts"
import type { AdminClient } from "../../client/AdminClient.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { watched, watchFlag } from "../flags/WatchFlag.ts"
import { duration } from "../output/Format.ts"
import { show } from "../output/Print.ts"
import { type Color, type Style, styleFor } from "../output/Style.ts"
import { accountColumn, table } from "../output/Table.ts"
import { withAdminClient } from "../requests/AdminClientSetup.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  watch: watchFlag,
  transport: Flag.Literals("transport", transports).pipe(
    Flag.withDescription("Show only clients that use this transport"),
    Flag.optional
  ),
  nodeId: Flag.String("connected-to").pipe(
    Flag.withDescription("Show only clients whose active connection is to this node"),
    Flag.withMetavar("node"),
    Flag.withDefault("")
  ),
  limit: Flag.Int("limit").pipe(
    Flag.withDescription("Maximum number of clients to show (default 50); the summary counts all of them"),
    Flag.filter((limit) => limit >= 1, () => "a whole number above 0"),
    Flag.withDefault(50)
  ),
  search: Argument.String("text").pipe(
    Argument.withDescription("Show only clients with this text in their label, account, library, version or address"),
    Argument.withDefault("")
  )
}

export const clients = Command.make(
  "clients",
  flags,
  ({ json, nodes, transport, watch, ...query }) =>
    watched(
      watch,
      withAdminClient(nodes, (client) =>
        Effect.flatMap(
          readPages(client, Option.isSome(transport) ? { ...query, transport: transport.value } : query),
          (listing) => show(json, listing, textOf(listing, styleFor(process.stdout)))
        ))
    )
).pipe(Command.withDescription("List the clients of all nodes, with their versions and transports"))

const pageLengthMax = 500

const readPages = Effect.fnUntraced(function*(client: AdminClient["Service"], query: ClientQuery) {
  let page = yield* client.listClients({ ...query, limit: Math.min(query.limit, pageLengthMax) })
  const { backlog, summary, total } = page
  const [clients, missingNodes] = [[...page.clients], [...page.missingNodes]]
  while (page.cursor !== null && clients.length < query.limit) {
    const limit = Math.min(query.limit - clients.length, pageLengthMax)
    page = yield* client.listClients({ ...query, limit, cursor: page.cursor })
    clients.push(...page.clients)
    missingNodes.push(...page.missingNodes.filter((node) => missingNodes.every(({ nodeId }) => nodeId !== node.nodeId)))
  }
  return { total, summary, missingNodes, clients, more: page.cursor !== null, ...backlog && { backlog } }
})

type Listing = Effect.Success<ReturnType<typeof readPages>>

const textOf = ({ backlog, clients, missingNodes, more, summary, total }: Listing, style: Style): string => {
  const heading = [
    total === 0 ? "No clients found." : `${total} ${total === 1 ? "client" : "clients"}`,
    ...missingNodes.map(({ nodeId }) => style("yellow", `${nodeId} did not respond, so its clients are missing.`))
  ].join("\n")
  if (total === 0) return heading
  const hint = more ? `\n${style("dim", "… and more; raise --limit to see them")}` : ""
  const sections = [heading, summaryTable(summary, style), clientTable(clients, style) + hint]
  if (backlog) sections.push("Clients with the largest backlog:", backlogTable(backlog, style))
  return sections.join("\n\n")
}

const colorOf = (transport: string): Color => transport === "http" ? "yellow" : "green"

const summaryTable = (summary: ReadonlyArray<ClientGroup>, style: Style): string =>
  table(
    ["library", "version", "transport", "clients"],
    summary.map(({ count, library, transport, version }) => ({
      color: colorOf(transport),
      cells: [library || "-", version || "-", transport, String(count)]
    })),
    style
  )

const identityHeader = ["client", "library", "address", "node"]

const identityCells = ({ address, label, library, nodeId, version }: Client) => [
  label || "-",
  `${library} ${version}`.trim() || "-",
  address,
  nodeId
]

const loadHeaders: Readonly<Record<keyof ClientLoad, string>> = {
  queuedRequests: "queued",
  rejectedRequests: "rejected",
  heldBackAcquires: "held back",
  failedAcquires: "failed",
  requestsPerSecond: "requests/s"
}

/** The queue's counts are always shown, and the others only if a client has them. */
const loadFieldsOf = (clients: ReadonlyArray<Client>) =>
  loadFields.filter((field) =>
    field === "queuedRequests" || field === "rejectedRequests" || clients.some((client) => field in client)
  )

const backlogTable = (clients: ReadonlyArray<Client>, style: Style): string => {
  const account = accountColumn(clients)
  const fields = loadFieldsOf(clients)
  return table(
    [...identityHeader, ...fields.map((field) => loadHeaders[field]), ...account.header],
    clients.map((client) => ({
      color: client.rejectedRequests || client.failedAcquires ? "red" : "yellow",
      cells: [...identityCells(client), ...fields.map((field) => String(client[field] ?? 0)), ...account.cell(client)]
    })),
    style
  )
}

const clientTable = (clients: ReadonlyArray<Client>, style: Style): string => {
  const account = accountColumn(clients)
  return table(
    [...identityHeader, "spare", "transport", "age", ...account.header],
    clients.map((client) => ({
      color: colorOf(client.transport),
      cells: [
        ...identityCells(client),
        client.spareNodeIds.join(",") || "-",
        client.transport,
        duration(client.ageMs),
        ...account.cell(client)
      ]
    })),
    style
  )
}
