/**
 * The HTTP endpoints that list clients and the locks that they have lost.
 *
 * Each node keeps this data in memory, for its own clients. The node that receives a request for the whole cluster
 * queries the others under `/cluster/view`, so no request needs a leader.
 */
import { Schema, Struct } from "effect"
import { HttpApiEndpoint, HttpApiGroup, OpenApi } from "effect/http-api"
import { type Fields, optionalAccount } from "./FieldSchemas.ts"
import { LossReport } from "./LossReport.ts"
import { openEnum } from "./OpenEnum.ts"
import { clientCursor, connectionCursor } from "./Pagination.ts"
import { bodyErrors, InvalidRequest } from "./Problems.ts"

export const transports = ["stream", "rpc", "http", "redis", "etcd"] as const
export type Transport = typeof transports[number]

const kind = { library: Schema.String, version: Schema.String, transport: openEnum(transports) }

/** A client's share of an overload. Each count is omitted if it is 0, as for almost every client. */
const ClientLoad = Schema.Struct({
  queuedRequests: Schema.optionalKey(Schema.Natural),
  rejectedRequests: Schema.optionalKey(Schema.Natural),
  heldBackAcquires: Schema.optionalKey(Schema.Natural),
  failedAcquires: Schema.optionalKey(Schema.Natural),
  requestsPerSecond: Schema.optionalKey(Schema.Natural)
})
export type ClientLoad = typeof ClientLoad.Type
export const loadFields = Struct.keys(ClientLoad.fields)

/** A connection, or a recent plain HTTP client of one node. An unknown text is empty. */
const ClientConnection = Schema.Struct({
  clientId: Schema.String,
  label: Schema.String,
  account: optionalAccount,
  ...kind,
  address: Schema.String,
  nodeId: Schema.String,
  ageMs: Schema.Natural,
  idleMs: Schema.NullOr(Schema.Natural),
  ...ClientLoad.fields
}).annotate({ identifier: "ClientConnection" })
export type ClientConnection = typeof ClientConnection.Type

export const ConnectionPage = Schema.Struct({
  connections: Schema.Array(ClientConnection),
  cursor: Schema.NullOr(connectionCursor)
}).annotate({ identifier: "ConnectionPage" })
export type ConnectionPage = typeof ConnectionPage.Type

const Client = Schema.Struct({ ...ClientConnection.fields, spareNodeIds: Schema.Array(Schema.String) }).annotate({
  identifier: "Client"
})
export type Client = typeof Client.Type

const ClientGroup = Schema.Struct({ ...kind, count: Schema.Natural }).annotate({ identifier: "ClientGroup" })
export type ClientGroup = typeof ClientGroup.Type

const MissingNode = Schema.Struct({
  nodeId: Schema.String,
  reason: openEnum(["no-response"])
}).annotate({ identifier: "MissingNode" })
export type MissingNode = typeof MissingNode.Type

export const ClientPage = Schema.Struct({
  total: Schema.Natural,
  summary: Schema.Array(ClientGroup),
  missingNodes: Schema.Array(MissingNode),
  clients: Schema.Array(Client),
  cursor: Schema.NullOr(clientCursor),
  backlog: Schema.optionalKey(Schema.Array(Client))
}).annotate({ identifier: "ClientPage" })
export type ClientPage = typeof ClientPage.Type

/** An empty filter matches every client. */
export const ClientFilter = Schema.Struct({
  search: Schema.optionalKey(Schema.String),
  transport: Schema.optionalKey(Schema.Literals(transports)),
  nodeId: Schema.optionalKey(Schema.String)
})
export type ClientQuery = typeof ClientFilter.Type & { readonly limit: number; readonly cursor?: string }

const Loss = Schema.Struct({ ...LossReport.fields, label: Schema.String, account: optionalAccount }).annotate({
  identifier: "Loss"
})
export type Loss = typeof Loss.Type

/** Selects losses. An absent field matches every loss. */
export interface LossFilter {
  readonly name?: string
  readonly prefix?: string
  readonly periodMs?: number
}
export type LossQuery = LossFilter & { readonly limit?: number }

/** How far back each source of losses is complete. */
const LossCoverage = Schema.Struct({
  reportsMs: Schema.optionalKey(Schema.Natural),
  expiriesMs: Schema.NullOr(Schema.Natural)
}).annotate({ identifier: "LossCoverage" })
export type LossCoverage = typeof LossCoverage.Type

export const NodeLosses = Schema.Struct({
  losses: Schema.Array(Loss),
  expiries: Schema.optionalKey(Schema.Array(Loss)),
  truncated: Schema.optionalKey(Schema.Boolean),
  coverage: Schema.optionalKey(LossCoverage)
}).annotate({ identifier: "NodeLosses" })
export type NodeLosses = typeof NodeLosses.Type

const LossGroup = Schema.Struct({
  cause: Schema.String,
  reported: Schema.Boolean,
  count: Schema.Natural,
  agoMs: Schema.Natural,
  detail: Schema.String,
  names: Schema.Array(Schema.String),
  nameCount: Schema.Natural,
  labels: Schema.Array(Schema.String),
  labelCount: Schema.Natural
}).annotate({ identifier: "LossGroup" })
export type LossGroup = typeof LossGroup.Type

export const Losses = Schema.Struct({
  causes: Schema.optionalKey(Schema.Array(LossGroup)),
  ...NodeLosses.fields,
  missingNodes: Schema.Array(MissingNode)
}).annotate({ identifier: "Losses" })
export type Losses = typeof Losses.Type

const lossFilter = ({ name, periodMs, prefix }: Fields) => ({
  name: Schema.optionalKey(name),
  prefix: Schema.optionalKey(prefix),
  periodMs: Schema.optionalKey(periodMs)
})

export const makeClientsGroup = (fields: Fields) =>
  HttpApiGroup.make("clients")
    .annotate(OpenApi.Description, "Connected clients, and the locks that they have lost.")
    .add(
      HttpApiEndpoint.get("list", "/cluster/clients", {
        query: { ...ClientFilter.fields, limit: fields.limit, cursor: Schema.optionalKey(clientCursor) },
        success: ClientPage,
        error: InvalidRequest
      }).annotate(OpenApi.Summary, "List the clients of all nodes"),
      HttpApiEndpoint.get("viewConnections", "/cluster/view/connections", {
        query: { cursor: Schema.optionalKey(connectionCursor) },
        success: ConnectionPage,
        error: InvalidRequest
      }).annotate(OpenApi.Summary, "List this node's client connections"),
      HttpApiEndpoint.post("reportLosses", "/v1/losses", {
        payload: Schema.Struct({ losses: fields.losses }).annotate({ identifier: "LossReports" }),
        error: bodyErrors
      }).annotate(OpenApi.Summary, "Report locks that this client has lost"),
      HttpApiEndpoint.get("losses", "/v1/losses", {
        query: { ...lossFilter(fields), limit: Schema.optionalKey(fields.limitWithoutDefault) },
        success: Losses,
        error: InvalidRequest
      }).annotate(OpenApi.Summary, "List the recent losses of all nodes"),
      HttpApiEndpoint.get("viewLosses", "/cluster/view/losses", {
        query: lossFilter(fields),
        success: NodeLosses,
        error: InvalidRequest
      }).annotate(OpenApi.Summary, "List this node's recent losses")
    )
