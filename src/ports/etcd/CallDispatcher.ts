/**
 * Dispatches the gRPC calls of a connection. It enforces concurrency limits, authenticates a call before reading its
 * body, applies the deadline and the require-leader flag, and logs rejected calls.
 */
import { Cause, Effect, FiberSet } from "effect"
import { SecureRandom } from "effect/crypto"
import type { IncomingHttpHeaders, ServerHttp2Stream } from "node:http2"
import { tokenBytesMax } from "../../access/IdentityTokenFormat.ts"
import { Limits } from "../../api/Limits.ts"
import { Budget } from "../../limiters/Budget.ts"
import * as FairScheduler from "../../limiters/FairScheduler.ts"
import { FifoSemaphore } from "../../limiters/FifoSemaphore.ts"
import type { TlsIdentity } from "../../net/TlsIdentity.ts"
import type { Staleness } from "../../node/Freshness.ts"
import type { NodeStatus } from "../../node/NodeStatus.ts"
import { Guard } from "../../server/access/AuthorizationGuard.ts"
import { type Caller, makeCallerOf } from "../../server/access/Caller.ts"
import { noUser } from "../../server/access/DenialMessages.ts"
import { boundedAgent } from "../../server/clients/ClientIdentity.ts"
import { LocalNode } from "../../server/LocalNodeState.ts"
import { Locks } from "../../server/locks/Locks.ts"
import { Traffic } from "../../server/metrics/TrafficCounters.ts"
import { makeRejectionLog } from "../../server/RejectedRequestLog.ts"
import type { Pacer } from "../CpuPacer.ts"
import { authenticate, authenticateCall, keyIn, notEnabledMessage } from "./Authentication.ts"
import { type Client, makeBackend } from "./Backend.ts"
import { clusterCalls } from "./ClusterCalls.ts"
import { invalid, noLeader, unsupportedCall } from "./Errors.ts"
import { buffersFull, Call, unreadBytesMax } from "./grpc/Call.ts"
import { GrpcError } from "./grpc/GrpcError.ts"
import type { Method } from "./grpc/Method.ts"
import { MalformedMessage } from "./grpc/Protobuf.ts"
import { lockCalls } from "./MethodRoutes.ts"
import { WatchHub } from "./WatchHub.ts"

/** The maximum number of concurrent calls per connection. The client queues any further calls. */
export const callsPerConnectionMax = 2_000

const mebibyte = 1024 * 1024

/** Limits per connection and per node. Waiting calls have a lower limit, so they cannot starve unlocks or renewals. */
const budgets = {
  calls: { connection: callsPerConnectionMax, node: 20_000 },
  waiting: { connection: 1_900, node: 15_000 },
  // An open call takes about 6 KB of heap, and a larger burst would cause long garbage collections.
  unary: { connection: callsPerConnectionMax, node: 10_000 },
  public: { connection: 100, node: 2_000 },
  watches: { connection: 10_000, node: 20_000 },
  buffers: { connection: 16 * mebibyte, node: 64 * mebibyte }
} as const

type Budgets = Readonly<Record<keyof typeof budgets, Budget>>

const makeBudgets = (node?: Budgets): Budgets =>
  Object.fromEntries(
    Object.entries(budgets).map(([name, max]) => [
      name,
      node === undefined ? new Budget(max.node) : new Budget(max.connection, node[name as keyof Budgets])
    ])
  ) as Budgets

/** The maximum request size for methods that require no authentication. A password may be an identity token. */
const publicMessageBytesMax = tokenBytesMax + 1_024

/** The cost of starting a watch, beyond that of its request. */
const watchSteps = 600

interface Connection {
  readonly identity: TlsIdentity
  /** The caller of the most recent call, for the list of clients. */
  caller: Caller
  /** Records whether the most recent call on the connection failed authentication. */
  readonly setUnauthenticated: (isUnauthenticated: boolean) => void
}

type Dispatch = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => void

export const make = Effect.fnUntraced(function*(pacer: Pacer) {
  const [node, guard, limits, traffic] = [yield* LocalNode, yield* Guard, yield* Limits, yield* Traffic]
  const callerOf = yield* makeCallerOf
  const logRejection = yield* makeRejectionLog("etcd", traffic.etcdRefusals)
  const run = yield* FiberSet.makeRuntime<never, void, never>()
  const status = yield* Effect.cachedWithTTL(node.status, statusMillis)
  const methods = yield* makeMethods(status, (effect) => void run(effect))
  const nodeBudgets = makeBudgets()
  const dispatcherFor = (connection: Connection): Dispatch => {
    const [own, scanSlots] = [makeBudgets(nodeBudgets), { scanSlot: new FifoSemaphore(1), soleScan: new Budget(1) }]
    const { caller: { flow }, identity } = connection
    return (stream, headers) => {
      const path = headers[":path"] ?? ""
      const name = path.slice(path.lastIndexOf(".") + 1).slice(0, 100)
      const method = methods.get(path)
      const messageBytesMax = method?.kind === "public" ? publicMessageBytesMax : limits.bodyBytesMax
      const call = new Call(stream, { buffers: own.buffers, messageBytesMax, pacer })
      const agent = boundedAgent(headers["user-agent"])
      const client: Client = {
        caller: { agent, flow, needsKey: noUser, ...callerOf(identity, keyIn(headers)) },
        label: labelOf(headers["user-agent"], identity.from, limits.labelBytesMax),
        timeoutMillis: timeoutIn(headers["grpc-timeout"]),
        isEncrypted: identity.isEncrypted,
        ...scanSlots,
        reserveWatch: () => {
          pacer.charge(watchSteps)
          return reserve(own.watches)
        },
        onRejected: ({ hint, message, status }) =>
          logRejection({
            request: name,
            reason: status,
            message: hint ? `${message}. ${hint}` : message,
            from: identity.from
          })
      }
      connection.caller = client.caller
      if (method === undefined) return finish(call, client, unsupportedCall(name))
      traffic.etcdCalls += 1
      if (!admit(stream, method, own)) return finish(call, client, tooManyCalls())
      const requiresLeader = headers["hasleader"] === "true"
      const served = Effect.andThen(
        method.kind === "public" ? Effect.void : authenticated(guard, client, connection, own.buffers),
        Effect.suspend(() =>
          unlessStale(node, method, rejectAsStale(stream, requiresLeader), () => method.serve(call, client))
        )
      )
      const guarded = requiresLeader ? whileLeaderExists(node.status, status, served) : served
      const fiber = run(Effect.matchCauseEffect(withDeadline(guarded, client.timeoutMillis), {
        onSuccess: () => Effect.sync(() => call.end()),
        onFailure: (cause) => fail(call, client, cause)
      }))
      stream.on("close", () => fiber.interruptUnsafe())
    }
  }
  return { dispatcherFor, logRejection }
})

const makeMethods = Effect.fnUntraced(function*(
  status: Effect.Effect<NodeStatus>,
  fork: (effect: Effect.Effect<void>) => void
) {
  const guard = yield* Guard
  // Watches have their own scheduler, so that a request does not wait behind the watches that are catching up.
  const takeTurn = yield* FairScheduler.make
  const services = { locks: yield* Locks, node: yield* LocalNode, limits: yield* Limits }
  const backend = makeBackend({ ...services, guard, random: yield* SecureRandom.SecureRandom })
  return new Map(Object.entries({
    ...lockCalls({ ...backend, hub: new WatchHub(backend, takeTurn) }, fork),
    ...clusterCalls(backend, status),
    "/etcdserverpb.Auth/Authenticate": authenticateCall(guard)
  }))
})

/** Takes one unit of the budget. Returns an idempotent release function, or null if the budget is exhausted. */
const reserve = (budget: Budget): (() => void) | null => {
  const one = new Budget(1, budget)
  return one.take(1) ? () => one.release() : null
}

const admit = (stream: ServerHttp2Stream, { kind }: Method<Client>, own: Budgets): boolean => {
  const needed = kind === "stream" ? [own.calls] : [own.calls, own[kind]]
  if (needed.some(({ available }) => available < 1)) return false
  for (const budget of needed) budget.retain(1)
  stream.on("close", () => needed.forEach((budget) => budget.release(1)))
  return true
}

const tooManyCalls = (): GrpcError =>
  new GrpcError("resourceExhausted", "Too many open calls of this type on this connection or node. Nothing was done.")

/** Authenticates a call. Reserves buffer space first, because the client can keep sending during the key lookup. */
const authenticated = (guard: Guard["Service"], { caller }: Client, connection: Connection, buffers: Budget) => {
  if (guard.isExempt(caller)) return Effect.sync(() => connection.setUnauthenticated(false))
  return Effect.suspend(() => {
    if (!buffers.take(unreadBytesMax)) return Effect.fail(buffersFull())
    return authenticate(guard, caller).pipe(
      Effect.tap(() => Effect.sync(() => connection.setUnauthenticated(false))),
      Effect.tapError(({ status }) => Effect.sync(() => connection.setUnauthenticated(status !== "unavailable"))),
      Effect.ensuring(Effect.sync(() => buffers.release(unreadBytesMax)))
    )
  })
}

const withDeadline = (effect: Effect.Effect<void, GrpcError>, millis: number): Effect.Effect<void, GrpcError> =>
  millis === Infinity ? effect : Effect.timeoutOrElse(effect, {
    duration: millis,
    orElse: () => Effect.fail(new GrpcError("deadlineExceeded", "context deadline exceeded"))
  })

/**
 * Waiting calls depend on this node's state, so they end when it is stale. The leader decides all other calls,
 * including renewals, and only a diverged node does not forward them.
 */
const unlessStale = (
  { freshness, untilDiverged }: LocalNode["Service"],
  { kind }: Method<Client>,
  reject: (staleness: Staleness) => Effect.Effect<never, GrpcError>,
  serve: () => Effect.Effect<void, GrpcError>
): Effect.Effect<void, GrpcError> => {
  if (kind === "public") return serve()
  const { staleness, untilStale } = freshness
  if (staleness === "diverged" || (staleness !== null && kind === "waiting")) return reject(staleness)
  if (kind === "unary") return serve()
  const ended = kind === "waiting" ? untilStale : Effect.as(untilDiverged, "diverged" as const)
  return Effect.raceFirst(serve(), Effect.flatMap(ended, reject))
}

/**
 * Fails a call, and sends GOAWAY so that its retry can reach another node through a load balancer. Open calls continue.
 * Clients do not resume a watch after "no leader", so only a call that requires a leader gets that error.
 */
const rejectAsStale = (stream: ServerHttp2Stream, requiresLeader: boolean) => (staleness: Staleness) =>
  Effect.failSync(() => {
    const { session } = stream
    stream.once("close", () => session?.close())
    return requiresLeader && staleness === "leaderless"
      ? noLeader()
      : new GrpcError("unavailable", `${staleMessages[staleness]} Use another node.`)
  })

const staleMessages: Readonly<Record<Staleness, string>> = {
  leaderless: "This node cannot reach a leader.",
  behind: "This node is behind its cluster.",
  diverged: "This node's state has diverged."
}

const statusMillis = 250

/** How long a require-leader call tolerates having no leader. This is longer than a typical election. */
const leaderlessMillisMax = 2_000

/** A node that is too slow also reports that it has no leader, which makes etcd clients move to another node. */
const whileLeaderExists = (
  status: Effect.Effect<NodeStatus>,
  recentStatus: Effect.Effect<NodeStatus>,
  effect: Effect.Effect<void, GrpcError>
): Effect.Effect<void, GrpcError> => {
  const lost = Effect.delay(recentStatus, 4 * statusMillis).pipe(
    Effect.repeat({
      until: ({ leaderlessMillis, tooSlow }) => leaderlessMillis >= leaderlessMillisMax || tooSlow !== null
    }),
    Effect.flatMap(() => Effect.fail(noLeader()))
  )
  return Effect.flatMap(
    status,
    ({ leaderId, tooSlow }) =>
      leaderId === null || tooSlow !== null ? Effect.fail(noLeader()) : Effect.raceFirst(effect, lost)
  )
}

/** Statuses that are not logged here: normal etcd results, and authentication failures that access control logs. */
const unloggedStatuses: ReadonlySet<GrpcError["status"]> = new Set([
  "notFound",
  "unknown",
  "deadlineExceeded",
  "unauthenticated"
])

const finish = (call: Call, client: Client, error: GrpcError): void => {
  if (!unloggedStatuses.has(error.status) && error.message !== notEnabledMessage) client.onRejected(error)
  call.end(error)
}

const fail = (call: Call, client: Client, cause: Cause.Cause<GrpcError>): Effect.Effect<void> => {
  if (Cause.hasInterruptsOnly(cause)) return Effect.void
  const error = Cause.squash(cause)
  if (error instanceof GrpcError) return Effect.sync(() => finish(call, client, error))
  if (error instanceof MalformedMessage) {
    return Effect.sync(() => finish(call, client, invalid(`The message is malformed: ${error.message}.`)))
  }
  call.end(new GrpcError("internal", "Internal error. See the node's log."))
  return Effect.logError("Internal error in an etcd call", cause)
}

const millisPerUnit: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 }

/** The longest delay that a Node.js timer supports. */
const timeoutMillisMax = 2 ** 31 - 1

const timeoutIn = (header: string | ReadonlyArray<string> | undefined): number => {
  const [, count, unit = ""] = /^(\d{1,8})([HMSmun])$/.exec(String(header)) ?? []
  const millis = count === undefined ? Infinity : Math.ceil(Number(count) * millisPerUnit[unit]!)
  return millis > timeoutMillisMax ? Infinity : millis
}

/** Builds a lock holder label from the first word of the user agent. The label is ASCII, so it is safe to truncate. */
const labelOf = (agent = "", from: string, bytesMax: number): string => {
  const [library = ""] = agent.split(" ")
  const program = /^[!-~]+$/.test(library) ? `etcd client, ${library}` : "etcd client"
  return `${program} at ${from}`.slice(0, bytesMax)
}
