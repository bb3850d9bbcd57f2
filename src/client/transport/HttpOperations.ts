/**
 * Turns each operation of a conversation into an HTTP request, and the answer into an outcome.
 */
import { Clock, Context, Effect, type Layer } from "effect"
import { FetchHttpClient, HttpClient, HttpClientError, HttpClientRequest } from "effect/http"
import { HttpApi, HttpApiClient } from "effect/http-api"
import { makeApi } from "../../api/Api.ts"
import type { SessionId } from "../../api/Fields.ts"
import { defaults } from "../../api/Limits.ts"
import { type Grant, Waiting } from "../../api/Locks.ts"
import { InvalidRequest } from "../../api/Problems.ts"
import type { Acquire, Free, Group, Operation, Outcome, Problem, Release } from "../../api/rpc/Conversation.ts"
import { endSession, renewalOutcome } from "../../older/client/HttpSessions.ts"
import { type NodeVersion, withVersionListener } from "../../older/client/NodeVersion.ts"
import { tooOld } from "../../older/client/OlderNode.ts"
import { CurrentCredentials } from "./Credentials.ts"
import { withKey } from "./HttpNode.ts"
import * as ProvenHttp from "./ProvenHttp.ts"

// The node checks its own limits, so the client checks none.
const unlimited = Object.fromEntries(
  Object.keys(defaults).map((limit) => [limit, limit.endsWith("Min") ? 0 : Number.MAX_SAFE_INTEGER])
) as unknown as typeof defaults

const { setHeader, setHeaders } = HttpClientRequest

// A request that the client refused to write would look like one that was lost, and would be sent again.
const api = makeApi({ ...unlimited, pageLengthDefault: defaults.pageLengthDefault })
  .annotate(HttpApi.PayloadParseOptions, { disableChecks: true })

type HeadersOf = Effect.Effect<Readonly<Record<string, string>>, unknown>

/**
 * A client for one node, at its base URL, with headers for each request. It makes no spans: they would contain the
 * URL, and a URL may contain the id of a session.
 */
export const makeApiClient = Effect.fnUntraced(function*(
  baseUrl: string,
  headers: HeadersOf = Effect.succeed({}),
  /** What sends the requests where there is nothing to prove. */
  plainHttp: Layer.Layer<HttpClient.HttpClient> = FetchHttpClient.layer
) {
  const [proof, ...others] = yield* yield* CurrentCredentials
  const isProven = proof !== undefined && baseUrl.startsWith("https:")
  const key = isProven ? proof.key : null
  const isProxied = [proof, ...others].at(-1)?.pin === null
  const all = key === null ? headers : Effect.map(headers, (own) => withKey(own, key, isProxied))
  const transformClient = (client: HttpClient.HttpClient): HttpClient.HttpClient =>
    HttpClient.mapRequestEffect(withVersionListener(untraced(client)), (request) => withHeaders(request, all))
  return yield* HttpApiClient.make(api, { baseUrl, transformClient }).pipe(
    Effect.provide(isProven ? ProvenHttp.layer([proof, ...others]) : plainHttp)
  )
})

const withHeaders = (request: HttpClientRequest.HttpClientRequest, headers: HeadersOf) =>
  Effect.gen(function*() {
    const asked = setHeaders(request, yield* headers)
    const traceparent = yield* Traceparent
    return traceparent === null ? asked : setHeader(asked, "traceparent", traceparent)
  }).pipe(Effect.mapError((cause) =>
    new HttpClientError.HttpClientError({ reason: new HttpClientError.TransportError({ request, cause }) })
  ))

const untraced = (client: HttpClient.HttpClient): HttpClient.HttpClient =>
  HttpClient.transform(client, (response) => Effect.provideService(response, HttpClient.TracerDisabledWhen, () => true))

/** The parent of the node's spans. */
const Traceparent = Context.Reference<string | null>("client/transport/Traceparent", { defaultValue: () => null })

const under = <A, E>(traceparent: string | undefined, effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  traceparent === undefined ? effect : Effect.provideService(effect, Traceparent, traceparent)

export type ApiClient = Effect.Success<ReturnType<typeof makeApiClient>>

export interface NodeClient {
  readonly client: ApiClient
  readonly version: NodeVersion
}

/**
 * Fails with the problem that the node reports, or with any other error. Returns null if a wait is not over and the
 * same acquire was sent again meanwhile.
 */
export const outcomeOf = (
  node: NodeClient,
  group: Group,
  operation: Operation,
  isWanted: () => boolean = () => true
): Effect.Effect<Outcome | null, unknown> => {
  const { client, version } = node
  const { id } = operation
  switch (operation._tag) {
    case "Ping":
      return Effect.as(client.health.alive(), { _tag: "Pong", id })
    case "OpenSession": {
      const { label, notices = false, ttlMs } = operation
      return Effect.map(
        version.either(
          client.sessions.open({ payload: { ttlMs, label, notices } }),
          client.sessions.open({ payload: { ttlMs, label } })
        ),
        ({ session }) => ({ _tag: "SessionOpened", id, session })
      )
    }
    case "Look":
      return Effect.map(look(node, operation.lock), (lock) => ({ _tag: "Seen", id, lock }))
    case "Check": {
      const { lock: name, token } = operation
      const checked = version.either(
        client.locks.checkNamed({ payload: { name, token } }),
        client.locks.check({ params: { name }, payload: { token } })
      )
      return Effect.map(checked, ({ valid }) => ({ _tag: "Checked", id, valid }))
    }
    case "Free":
      return free(node, operation)
    default:
      return group.session === undefined
        ? Effect.fail(new InvalidRequest({ field: "session", detail: "`session` is missing." }))
        : inSession(node, group.session, group.seqDone, operation, isWanted)
  }
}

const free = ({ client, version }: NodeClient, operation: Free): Effect.Effect<Outcome, unknown> => {
  const { _tag, id, lock: name, ...asked } = operation
  const freed = version.either(client.locks.freeNamed({ payload: { name, ...asked } }), Effect.fail(tooOld(operation)))
  return Effect.map(freed, ({ alsoEnds, endsInMs }) => ({ _tag: "Freed", id, endsInMs, alsoEnds }))
}

const look = ({ client, version }: NodeClient, name: string) => {
  const query = { consistency: "linearizable" } as const
  return version.either(
    client.locks.getNamed({ query: { name, ...query } }),
    client.locks.get({ params: { name }, query })
  )
}

const inSession = (
  node: NodeClient,
  session: SessionId,
  seqDone: number | undefined,
  operation: Extract<Operation, { readonly _tag: "RenewSession" | "EndSession" | "Acquire" | "Release" }>,
  isWanted: () => boolean
): Effect.Effect<Outcome | null, unknown> => {
  const { id } = operation
  const done = seqDone === undefined ? {} : { seqDone }
  switch (operation._tag) {
    case "RenewSession":
      return renewalOutcome(node, { session, ...done }, operation)
    case "EndSession":
      return Effect.as(endSession(node, session), { _tag: "SessionEnded", id })
    case "Acquire":
      return acquire(node, { session, ...done }, operation, isWanted)
    case "Release":
      return release(node, { session, ...done }, operation)
  }
}

export interface InSession {
  readonly session: SessionId
  readonly seqDone?: number
}

const acquire = (node: NodeClient, inSession: InSession, operation: Acquire, isWanted: () => boolean) => {
  const { _tag, holding, id, lock: name, lockDelayMs = 0, mode = "exclusive", permits = 1, traceparent, ...rest } =
    operation
  const { client, version } = node
  const asked = { ...inSession, lockDelayMs, mode, permits, ...rest }
  const granted = inPieces(operation.waitMs, isWanted, (wait, waitMs) =>
    version.either(
      waitingWithin({ ...asked, ...wait, ...(holding && { holding }) }, (payload) =>
        client.locks.acquireNamed({ payload: { name, ...payload } })),
      refusing(operation, acquireWithin(client, name, { ...asked, waitMs }))
    ))
  return Effect.map(under(traceparent, granted), (grant): Outcome | null => {
    if (grant === null) return null
    const { expiresInMs, holdEndsInMs, token } = grant
    return { _tag: "Granted", id, token, expiresInMs, ...(holdEndsInMs === undefined ? undefined : { holdEndsInMs }) }
  })
}

/** An older node does not get a request that it does not know. */
const refusing = <A>(operation: Acquire, older: Effect.Effect<A, unknown>): Effect.Effect<A, unknown> => {
  const refusal = tooOld(operation)
  return refusal === null ? older : Effect.fail(refusal)
}

interface Wait {
  readonly waitMs: number
  readonly pollMs?: number
}

/**
 * Waits with one request after the other. Each is answered within a minute, because some proxies end requests that
 * are silent for longer. Only the last one gives the wait an end: until then the cluster keeps the place in the
 * queue.
 */
const inPieces = (
  waitMs: number,
  isWanted: () => boolean,
  ask: (wait: Wait, leftMs: number) => Effect.Effect<Grant, unknown>
): Effect.Effect<Grant | null, unknown> =>
  Effect.gen(function*() {
    const clock = yield* Clock.Clock
    const now = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
    const until = now() + waitMs
    while (isWanted()) {
      const leftMs = Math.min(waitMs, Math.max(1, Math.ceil(until - now())))
      const wait = leftMs > pollMs ? { waitMs: Number.MAX_SAFE_INTEGER, pollMs } : { waitMs: leftMs }
      const granted = yield* Effect.catchIf(ask(wait, leftMs), isWaiting, () => Effect.succeed(null))
      if (granted !== null) return granted
    }
    return null
  })

const pollMs = 45_000

const isWaiting = (error: unknown): boolean => error instanceof Waiting

type AcquirePayload = Parameters<ApiClient["locks"]["acquire"]>[0]["payload"]

export const acquireWithin = (
  client: ApiClient,
  name: string,
  payload: AcquirePayload
): Effect.Effect<Grant, unknown> =>
  waitingWithin(payload, (payload) => client.locks.acquire({ params: { name }, payload }))

/**
 * A node may allow only a shorter wait. Then the client asks for the longest that it allows, and asks again when that
 * is over.
 */
const waitingWithin = <P extends AcquirePayload>(
  payload: P,
  ask: (payload: P) => Effect.Effect<unknown, unknown>
): Effect.Effect<Grant, unknown> =>
  Effect.catchIf(
    ask(payload) as Effect.Effect<Grant, unknown>,
    (error) => isOfWait(error) && Number(payload.waitMs) > 1,
    () => waitingWithin({ ...payload, waitMs: Math.floor(Number(payload.waitMs) / 2) }, ask)
  )

const isOfWait = (error: unknown): boolean => {
  const problem = problemOf(error)
  return problem?._tag === "InvalidRequest" && problem.field === "waitMs"
}

const release = ({ client, version }: NodeClient, inSession: InSession, operation: Release) => {
  const { id, lock: name, owner, seq, token } = operation
  const payload = { ...inSession, owner, seq, token }
  const released = version.either(
    client.locks.releaseNamed({ payload: { name, ...payload } }),
    client.locks.release({ params: { name }, payload })
  )
  return Effect.as(released, { _tag: "Released", id } as const)
}

const problems = new Set([
  "Forbidden",
  "Unauthenticated",
  "Deadlock",
  "NodeTooOld",
  "InvalidRequest",
  "LockHeld",
  "ModeConflict",
  "NoLeader",
  "NotHolder",
  "OutcomeUnknown",
  "Overloaded",
  "RequestStale",
  "SessionExpired",
  "WaitTimeout"
])

/** The problem that the node reports; null if this release does not understand the answer. */
export const problemOf = (error: unknown): Problem | null => {
  if (!(error instanceof Error) || !("_tag" in error)) return null
  if (problems.has(String(error._tag))) return error as Problem
  // The answer comes from a node of another release, or from something between the client and the node.
  if (isPermanentRejection(error)) {
    return new InvalidRequest({ field: "request", detail: "The server refuses it as a request." })
  }
  // The request was refused before its content was read: it is too large, or comes from a forbidden origin.
  if ("type" in error && "status" in error && "detail" in error && Number(error.status) < 500) {
    return new InvalidRequest({ field: "body", detail: String(error.detail) })
  }
  return null
}

/** Whether a server refuses for good, with an answer that this release does not know. */
export const isPermanentRejection = (error: unknown): boolean => {
  if (!HttpClientError.isHttpClientError(error)) return false
  const status = error.response?.status ?? 500
  return status >= 400 && status < 500 && !notNow.has(status)
}

/** The request took too long, came too early, or was one of too many. It may be sent again. */
const notNow = new Set([408, 425, 429])
