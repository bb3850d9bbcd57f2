/**
 * The node's client RPC server: the `effect/rpc` handlers, and the layer that assembles the port. The handlers call the
 * same services as the HTTP API.
 *
 * On shutdown, requests in flight get a bounded time to finish before their connections are closed.
 */
import { Effect, Layer, Schema, Stream } from "effect"
import { RpcServer } from "effect/rpc"
import { describeConstraints, makeFields } from "../../api/FieldSchemas.ts"
import { Limits } from "../../api/Limits.ts"
import type { Forget } from "../../api/LockEndpoints.ts"
import { InvalidRequest } from "../../api/Problems.ts"
import { AdminRpcs, NodeRpcs, ReadRpcs, RpcAuthentication, WatchRpcs } from "../../api/rpc/NodeRpcs.ts"
import { layerSerialization } from "../../api/rpc/Wire.ts"
import { CurrentCaller } from "../../server/access/Caller.ts"
import { Clients } from "../../server/clients/Clients.ts"
import { ClusterAdmin } from "../../server/cluster/ClusterAdmin.ts"
import { ClusterStatus } from "../../server/cluster/ClusterStatus.ts"
import { StatusHints } from "../../server/cluster/StatusHints.ts"
import { Events, eventsIn } from "../../server/events/Events.ts"
import * as BudgetedLocks from "../../server/locks/BudgetedLocks.ts"
import { Locks } from "../../server/locks/Locks.ts"
import { ClientStreams } from "./ClientStreams.ts"
import { frameBytesMax } from "./RpcConnection.ts"
import * as RpcListener from "./RpcListener.ts"

export const layer = (options: RpcListener.Options) =>
  gracefulShutdown.pipe(
    Layer.provide(
      RpcServer.layer(NodeRpcs, { disableTracing: true, disableFatalDefects: true }).pipe(
        Layer.provide([adminHandlers, readHandlers, watchHandlers, authentication])
      )
    ),
    Layer.provideMerge(RpcListener.layer(options)),
    Layer.provide(ClientStreams.layer),
    Layer.provide(layerSerialization(frameBytesMax))
  )

/** On shutdown, ends the long-lived streams and watches, and lets all other requests complete. */
const gracefulShutdown = Layer.effectDiscard(Effect.gen(function*() {
  const port = yield* RpcListener.RpcPort
  const streams = yield* ClientStreams
  const events = yield* Events
  const locks = yield* Locks
  yield* Effect.addFinalizer(() => Effect.all([locks.drain, streams.end, events.drain, port.drain]))
}))

/** Middleware that provides each RPC handler with the authenticated caller of its connection. */
const authentication = Layer.effect(
  RpcAuthentication,
  Effect.map(
    RpcListener.RpcPort,
    ({ callerOf }) => (handler, { client }) => Effect.provideService(handler, CurrentCaller, callerOf(client.id))
  )
)

const adminHandlers = AdminRpcs.toLayer(Effect.gen(function*() {
  const admin = yield* ClusterAdmin
  const { downgradeTarget, status } = yield* ClusterStatus
  const hints = yield* StatusHints
  const forget = forgetWithin(yield* Limits, yield* Locks)
  return AdminRpcs.of({
    forget,
    status: () => Effect.zipWith(status, hints.read, (common, extra) => ({ ...common, ...extra })),
    goesBackTo: () => downgradeTarget,
    members: () => admin.members,
    init: ({ waitMs }) => admin.init(waitMs),
    addMember: (member) => admin.addMember(member),
    removeMember: ({ nodeId }) => admin.removeMember(nodeId),
    transferLeadership: (transfer) => admin.transferLeadership(transfer),
    takeSnapshot: () => admin.takeSnapshot,
    downloadSnapshot: () => Stream.unwrap(admin.downloadSnapshot)
  })
}))

const forgetWithin = (limits: Limits, locks: Locks["Service"]) => {
  const [fields, constraints] = [makeFields(limits), describeConstraints(limits)]
  const [isName, isRunKey] = [Schema.is(fields.name), Schema.is(fields.runKey)]
  const invalid = (field: "name" | "runKey") =>
    new InvalidRequest({ field, detail: `\`${field}\` must be ${constraints[field]}.` })
  return Effect.fnUntraced(function*({ name, ...request }: Forget & { readonly name: string }) {
    if (!isName(name)) return yield* invalid("name")
    if (request.runKey !== undefined && !isRunKey(request.runKey)) return yield* invalid("runKey")
    return yield* locks.forget(name, request)
  })
}

const readHandlers = ReadRpcs.toLayer(Effect.gen(function*() {
  const locks = yield* BudgetedLocks.make
  const { clients, losses } = yield* Clients
  const limits = yield* Limits
  const { pageLengthMax } = limits
  const fields = makeFields(limits)
  const [isName, isPrefix] = [Schema.is(fields.name), Schema.is(fields.prefix)]
  const coverage = { reportsMs: Number.MAX_SAFE_INTEGER, expiriesMs: null }
  const noLosses = Effect.succeed({
    causes: [],
    losses: [],
    expiries: [],
    truncated: false,
    coverage,
    missingNodes: []
  })
  return ReadRpcs.of({
    explainLock: ({ consistency, name }) => locks.explain(name, consistency),
    lockHistory: ({ consistency, name }) => locks.history(name, consistency),
    // The other members would reject an invalid name or prefix, and then appear to be missing.
    lockLosses: ({ name }) => isName(name) ? losses({ name }) : noLosses,
    listLosses: ({ limit, ...filter }) =>
      isPrefix(filter.prefix) ? losses({ ...filter, limit: Math.min(limit, pageLengthMax) }) : noLosses,
    listClients: ({ limit, ...query }) => clients({ ...query, limit: Math.min(limit, pageLengthMax) }),
    listLocks: ({ limit, ...options }) => locks.list({ ...options, limit: Math.min(limit, pageLengthMax) }),
    listSessions: ({ limit, ...options }) => locks.sessions({ ...options, limit: Math.min(limit, pageLengthMax) })
  })
}))

/** The handlers for watch requests. A client's watches end when the client disconnects. */
const watchHandlers = WatchRpcs.toLayer(
  Effect.map(
    Events,
    (events) => WatchRpcs.of({ watch: (options) => Stream.unwrap(Effect.map(events.watch(options), eventsIn)) })
  )
)
