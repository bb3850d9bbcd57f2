/**
 * Lists the clients and the losses of the whole cluster, by querying each member over HTTP. The result names
 * every member whose data is missing.
 */
import { Clock, Context, Effect, Fiber, FiberSet, Layer, Schema } from "effect"
import { HttpClientRequest, HttpClientResponse } from "effect/http"
import {
  type ClientPage,
  type ClientQuery,
  ConnectionPage,
  type Losses,
  type LossFilter,
  type LossQuery,
  type MissingNode,
  NodeLosses
} from "../../api/ClientEndpoints.ts"
import { lossesListedDefault, type LossReport } from "../../api/LossReport.ts"
import { connectionCursor } from "../../api/Pagination.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import { CurrentCaller } from "../access/Caller.ts"
import { PeerHttp } from "../cluster/PeerHttp.ts"
import { parseIdentity } from "./ClientIdentity.ts"
import { ClientList } from "./ClientList.ts"
import { CurrentClientRegistry } from "./ClientRegistry.ts"
import { expiryOf, mergeLosses, selectLosses } from "./LossList.ts"
import { makeSharedReads } from "./SharedReads.ts"

export class Clients extends Context.Service<Clients, {
  readonly clients: (query: ClientQuery) => Effect.Effect<ClientPage>
  readonly losses: (query: LossQuery) => Effect.Effect<Losses>
  /** Returns only this node's data, as does `viewLosses`. */
  readonly viewConnections: (cursor: number | undefined) => Effect.Effect<ConnectionPage>
  readonly viewLosses: (filter: LossFilter) => Effect.Effect<NodeLosses>
  readonly reportLosses: (losses: ReadonlyArray<LossReport>) => Effect.Effect<void>
}>()("server/Clients") {
  static readonly layer = Layer.effect(Clients, Effect.suspend(() => make))
}

const pageTimeoutMillis = 2_000

/** `holdfast explain` waits this long for a frozen member, or twice as long behind an equal query. */
const lossesTimeoutMillis = 800

/** A longer list is reused for longer, so that collecting it takes a small share of each node's time. */
const reuseMillisOf = (size: number, missingNodes: ReadonlyArray<MissingNode>): number =>
  Math.min(1_000 + 2 * size, missingNodes.some(({ reason }) => reason === "no-response") ? 5_000 : 60_000)

/** A list of losses from fewer records, or without a period, is never reused, so that a new loss appears at once. */
const reusedRecordsMin = 1_000

const reusedLossListsMax = 32

const encodeCursor = Schema.encodeSync(connectionCursor)

const make = Effect.gen(function*() {
  const registry = (yield* CurrentClientRegistry) ?? (yield* Effect.die("Clients requires a client registry"))
  const { events, freshness, status } = yield* RaftNode
  const forEachMember = yield* makeForEachMember
  const fork = yield* FiberSet.makeRuntime()
  const viewConnections = (cursor?: number) => Effect.map(status, (own) => registry.page(own, cursor))
  const viewLosses = Effect.fnUntraced(function*(filter: LossFilter) {
    const [{ isCaughtUp, upMillis }, wallNow, now] = [yield* status, yield* Clock.currentTimeMillis, registry.now()]
    const expiries = events.expiries.latest.map((event) => expiryOf(event, wallNow))
    const coverage = {
      reportsMs: registry.losses.coveredMillis(now, upMillis),
      // A node that is behind may lack the latest expiries.
      expiriesMs: isCaughtUp && freshness.staleness === null ? events.expiries.coveredMillis(wallNow) : 0
    }
    return { ...selectLosses(registry.losses.list(now), expiries, filter), coverage }
  })

  const collect = Effect.gen(function*() {
    const list = new ClientList()
    const missingNodes = yield* forEachMember(Effect.fnUntraced(function*(get) {
      for (let cursor: number | null = 0; cursor !== null;) {
        const page: ConnectionPage = yield* get === null
          ? viewConnections(cursor)
          : get("/cluster/view/connections", { cursor: encodeCursor(cursor) }, ConnectionPage, pageTimeoutMillis)
        for (const connection of page.connections) list.add(connection)
        cursor = page.cursor
        yield* Effect.yieldNow
      }
    }))
    fork(Effect.delay(Effect.sync(() => collection = undefined), reuseMillisOf(list.size, missingNodes)))
    return { list, missingNodes }
  })
  // All requests share this fiber, which continues if one of them is canceled.
  let collection: Fiber.Fiber<{ list: ClientList; missingNodes: ReadonlyArray<MissingNode> }> | undefined

  return Clients.of({
    viewConnections,
    viewLosses,
    clients: Effect.fnUntraced(function*(query) {
      const { list, missingNodes } = yield* Fiber.join(collection ??= fork(collect))
      return { ...yield* list.page(query), missingNodes }
    }),
    losses: yield* makeListLosses(viewLosses),
    reportLosses: (losses) =>
      Effect.map(CurrentCaller, (caller) => void registry.report(caller, parseIdentity(caller.agent).label, losses))
  })
})

const makeListLosses = Effect.fnUntraced(function*(viewLosses: (filter: LossFilter) => Effect.Effect<NodeLosses>) {
  const forEachMember = yield* makeForEachMember
  const fork = yield* FiberSet.makeRuntime()
  const share = yield* makeSharedReads<Losses>()
  const reused = new Map<string, Losses>()

  const collect = Effect.fnUntraced(function*(key: string, { limit = lossesListedDefault, ...query }: LossQuery) {
    if (reused.has(key)) return reused.get(key)!
    // Without a period, a member would send only its latest records, but `causes` counts all of them.
    const filter = { periodMs: Number.MAX_SAFE_INTEGER, ...query }
    const views: Array<NodeLosses> = []
    const missingNodes = yield* forEachMember(Effect.fnUntraced(function*(get) {
      views.push(yield* get?.("/cluster/view/losses", filter, NodeLosses, lossesTimeoutMillis) ?? viewLosses(filter))
    }))
    const list = { ...mergeLosses(views, filter, limit), missingNodes }
    const records = views.reduce((sum, { expiries = [], losses }) => sum + losses.length + expiries.length, 0)
    if (query.periodMs !== undefined && records >= reusedRecordsMin && reused.size < reusedLossListsMax) {
      reused.set(key, list)
      fork(Effect.delay(Effect.sync(() => reused.delete(key)), reuseMillisOf(records, missingNodes)))
    }
    return list
  })

  return (query: LossQuery) => {
    // A list depends only on its query. The guard authorizes each caller before this service runs.
    const key = JSON.stringify([query.name, query.prefix, query.periodMs, query.limit])
    return share(key, collect(key, query))
  }
})

type Get = <A>(
  path: string,
  query: Readonly<Record<string, string | number | undefined>>,
  schema: Schema.Codec<A, unknown>,
  timeoutMillis: number
) => Effect.Effect<A, MissingNode["reason"]>

/** Creates a function that queries all members concurrently, and returns those that failed. */
const makeForEachMember = Effect.gen(function*() {
  const { status } = yield* RaftNode
  const peers = yield* PeerHttp
  const getFrom = (http: string | null): Get => (path, urlParams, schema, timeoutMillis) =>
    Effect.gen(function*() {
      const response = yield* peers.send(yield* Effect.fromNullishOr(http), HttpClientRequest.get(path, { urlParams }))
      return yield* HttpClientResponse.schemaBodyJson(schema)(response)
    }).pipe(Effect.timeout(timeoutMillis), Effect.mapError(() => "no-response" as const))
  // `get` is null for this node.
  return Effect.fnUntraced(function*(query: (get: Get | null) => Effect.Effect<void, MissingNode["reason"]>) {
    const { members, nodeId: self } = yield* status
    // A node that is joining or has been removed is not a member, but may have clients.
    const nodes = [{ nodeId: self, http: null }, ...members.filter(({ nodeId }) => nodeId !== self)]
    const missing = yield* Effect.forEach(
      nodes,
      ({ http, nodeId }) =>
        Effect.match(query(nodeId === self ? null : getFrom(http)), {
          onSuccess: () => [],
          onFailure: (reason): ReadonlyArray<MissingNode> => [{ nodeId, reason }]
        }),
      { concurrency: "unbounded" }
    )
    return missing.flat()
  })
})
