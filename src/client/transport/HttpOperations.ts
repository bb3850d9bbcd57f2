/**
 * Translates each operation of the client protocol into an HTTP request, and its response into an outcome.
 */
import { Clock, Context, Effect, Equal, type Layer, Schema, type Scope, Stream } from "effect"
import { FetchHttpClient, HttpClient, HttpClientError, HttpClientRequest } from "effect/http"
import type { SessionId } from "../../api/FieldSchemas.ts"
import { type Grant, Waiting } from "../../api/LockEndpoints.ts"
import { InvalidRequest } from "../../api/Problems.ts"
import {
  type Acquire,
  type Free,
  type Group,
  type Operation,
  type Outcome,
  Problem,
  type Release
} from "../../api/rpc/StreamProtocol.ts"
import { isUnsupportedApi, unsupportedNode } from "../../api/SupportedReleases.ts"
import { isWorkerd } from "../../net/Runtime.ts"
import { make as makeVerifiedClient } from "../../net/ServerVerifyingHttpClient.ts"
import { CredentialsError, proxyRejection } from "../ClientErrors.ts"
import { withUniqueBody } from "./CacheBypass.ts"
import { longPollMillis } from "./ClientTransport.ts"
import { unverifiableInWorkerd } from "./ConnectionErrorHints.ts"
import { type Credentials, CurrentCredentials } from "./Credentials.ts"
import { bindEndpoints } from "./HttpEndpoints.ts"
import { type HeadersError, withKey } from "./NodeUrl.ts"
import { dialVerified } from "./TlsDial.ts"

const { setHeader, setHeaders } = HttpClientRequest

type HeadersOf = Effect.Effect<Readonly<Record<string, string>>, HeadersError>

interface ConnectionOptions {
  /** The IP address to connect to. Default: any address of the URL's host. */
  readonly ip?: string | undefined
  /** The owner of the connections. A command that exits after its requests needs none. */
  readonly scope?: Scope.Scope
}

/**
 * Creates an HTTP API client for one node, which adds `headers` to each request. Tracing is disabled, because the
 * client records its own spans.
 */
export const makeApiClient = Effect.fnUntraced(function*(
  baseUrl: string,
  headers: HeadersOf = Effect.succeed({}),
  /** The HTTP client for connections without credentials. */
  plainHttp: Layer.Layer<HttpClient.HttpClient> = FetchHttpClient.layer,
  { ip, scope }: ConnectionOptions = {}
) {
  const { headers: all, verifiers } = yield* accessTo(baseUrl, headers)
  const unverified = ip === undefined ? plainHttp : httpVia(ip, scope)
  const layer = verifiers === null ? unverified : verifiedHttp(verifiers, ip, scope)
  const http = yield* Effect.provide(HttpClient.HttpClient, layer)
  return bindEndpoints(http.pipe(
    untraced,
    comparedByReference,
    HttpClient.mapRequestEffect((request) => withHeaders(request, all)),
    HttpClient.mapRequest(HttpClientRequest.prependUrl(baseUrl)),
    refusingOldNodes(baseUrl)
  ))
})

/** Returns the credentials that must verify the node, or null, and the headers. Only a verified node gets the key. */
export const accessTo = Effect.fnUntraced(function*(baseUrl: string, headers: HeadersOf) {
  const [credentials, ...others] = yield* yield* CurrentCredentials
  if (credentials === undefined || !baseUrl.startsWith("https:")) return { verifiers: null, headers }
  const verifiers = [credentials, ...others] as const
  const { key } = credentials
  const isProxied = verifiers.at(-1)?.pin === null
  const all = key === null ? headers : Effect.map(headers, (own) => withKey(own, key, isProxied))
  if (!isWorkerd) return { verifiers, headers: all }
  // The `node:https` of workerd calls `fetch` instead of our `dial`, so only the default trust store can apply.
  if (verifiers.some(({ ca, pin }) => pin === null && ca === undefined)) return { verifiers: null, headers: all }
  return yield* Effect.fail(new CredentialsError(unverifiableInWorkerd))
})

/** An HTTP client that verifies each node before it sends a request. */
const verifiedHttp = (
  all: readonly [Credentials, ...ReadonlyArray<Credentials>],
  ip: string | undefined,
  scope: Scope.Scope | undefined
): Layer.Layer<HttpClient.HttpClient> =>
  HttpClient.layerMergedContext(
    makeVerifiedClient({ scope, ip, dial: (to) => Effect.map(dialVerified(to, all, "1.2"), ({ tls }) => tls) })
  )

/** An HTTP client that connects to one IP address, which `fetch` cannot do while keeping the URL's host name. */
const httpVia = (ip: string, scope: Scope.Scope | undefined): Layer.Layer<HttpClient.HttpClient> =>
  HttpClient.layerMergedContext(makeVerifiedClient({ scope, ip }))

const withHeaders = (request: HttpClientRequest.HttpClientRequest, headers: HeadersOf) =>
  Effect.gen(function*() {
    const prepared = setHeaders(yield* withUniqueBody(request), yield* headers)
    const traceparent = yield* Traceparent
    return traceparent === null ? prepared : setHeader(prepared, "traceparent", traceparent)
  }).pipe(
    Effect.mapError((cause) =>
      new HttpClientError.HttpClientError({ reason: new HttpClientError.TransportError({ request, cause }) })
    )
  )

/** Fails for any response from a node of an unsupported release. Closing the body frees the connection. */
const refusingOldNodes = (url: string) => (client: HttpClient.HttpClient) =>
  HttpClient.tap(client, (response) =>
    isUnsupportedApi(response.headers["holdfast-api"])
      ? Effect.andThen(Effect.scoped(Stream.toPull(response.stream)), Effect.fail(unsupportedNode(url)))
      : Effect.void)

/**
 * If an error response cannot be decoded, Effect combines two errors that contain the response, and hashes them
 * structurally. Through the socket, that would traverse much of the heap and block renewals for seconds.
 */
const comparedByReference = (client: HttpClient.HttpClient): HttpClient.HttpClient =>
  HttpClient.transformResponse(client, Effect.map(Equal.byReferenceUnsafe))

const untraced = (client: HttpClient.HttpClient): HttpClient.HttpClient =>
  HttpClient.transform(client, (response) => Effect.provideService(response, HttpClient.TracerDisabledWhen, () => true))

/** The `traceparent` header for outgoing requests, which makes the node's spans children of the caller's span. */
const Traceparent = Context.Reference<string | null>("client/transport/Traceparent", { defaultValue: () => null })

const withTraceparent = <A, E>(traceparent: string | undefined, effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  traceparent === undefined ? effect : Effect.provideService(effect, Traceparent, traceparent)

export type ApiClient = Effect.Success<ReturnType<typeof makeApiClient>>

/** The ways in which a request can fail: a node's error response, a transport error, or an unreadable response. */
export type RequestError =
  | Problem
  | Effect.Error<ReturnType<ApiClient["locks"]["acquireNamed"]>>

/** Controls the long polls of a waiting acquire. */
export interface Polling {
  /** Whether to send another poll. */
  readonly isWanted: () => boolean
  /** Runs if a poll stays open for too long. The poll is not aborted, because that would cancel the acquire. */
  readonly onOverdue: Effect.Effect<unknown>
}

/**
 * Sends one operation over HTTP and returns its outcome. Returns null for a waiting acquire that a newer attempt has
 * replaced. Fails with the node's error response, or with any other error from the request.
 */
export const outcomeOf = (
  client: ApiClient,
  group: Group,
  operation: Operation,
  polling: Polling = { isWanted: () => true, onOverdue: Effect.void }
): Effect.Effect<Outcome | null, RequestError> => {
  const { id } = operation
  switch (operation._tag) {
    case "Ping": {
      const { losses } = operation
      const pong: Outcome = { _tag: "Pong", id }
      if (losses === undefined) return Effect.as(client.health.alive(), pong)
      return Effect.as(client.clients.reportLosses({ payload: { losses } }), pong)
    }
    case "OpenSession": {
      const { label, notices = false, ttlMs } = operation
      const opened = client.sessions.open({ payload: { ttlMs, label, notices } })
      return Effect.map(opened, ({ session }) => ({ _tag: "SessionOpened", id, session }))
    }
    case "Look": {
      const seen = client.locks.getNamed({ query: { name: operation.lock, consistency: "linearizable" } })
      return Effect.map(seen, (lock) => ({ _tag: "Seen", id, lock }))
    }
    case "Check": {
      const checked = client.locks.checkNamed({ payload: { name: operation.lock, token: operation.token } })
      return Effect.map(checked, ({ valid }) => ({ _tag: "Checked", id, valid }))
    }
    case "Free":
      return free(client, operation)
    default:
      return group.session === undefined
        ? Effect.fail(new InvalidRequest({ field: "session", detail: "`session` is missing." }))
        : inSession(client, group.session, group.seqDone, operation, polling)
  }
}

const free = (client: ApiClient, operation: Free): Effect.Effect<Outcome, RequestError> => {
  const { _tag, id, lock: name, ...fields } = operation
  const freed = client.locks.freeNamed({ payload: { name, ...fields } })
  return Effect.map(freed, ({ alsoEnds, endsInMs }) => ({ _tag: "Freed", id, endsInMs, alsoEnds }))
}

const inSession = (
  client: ApiClient,
  session: SessionId,
  seqDone: number | undefined,
  operation: Extract<Operation, { readonly _tag: "RenewSession" | "EndSession" | "Acquire" | "Release" }>,
  polling: Polling
): Effect.Effect<Outcome | null, RequestError> => {
  const { id } = operation
  const done = seqDone === undefined ? {} : { seqDone }
  switch (operation._tag) {
    case "RenewSession":
      return renew(client, { session, ...done }, operation)
    case "EndSession":
      return Effect.as(client.sessions.endGiven({ payload: { session } }), { _tag: "SessionEnded", id })
    case "Acquire":
      return acquire(client, { session, ...done }, operation, polling)
    case "Release":
      return release(client, { session, ...done }, operation)
  }
}

interface InSession {
  readonly session: SessionId
  readonly seqDone?: number
}

/** Renews a session. If `ttlMs` is set, the renewal changes the TTL and the outcome reports the effective TTL. */
const renew = (
  client: ApiClient,
  inSession: InSession,
  { _tag, id, ...fields }: Extract<Operation, { readonly _tag: "RenewSession" }>
): Effect.Effect<Outcome, RequestError> => {
  const changesTtl = fields.ttlMs !== undefined
  const payload = changesTtl ? { ...inSession, ...fields } : { session: inSession.session }
  return Effect.map(client.sessions.renewGiven({ payload }), ({ notices, ttlMs }) => ({
    _tag: "SessionRenewed",
    id,
    ...(notices === undefined ? undefined : { notices }),
    ...(changesTtl ? { ttlMs } : undefined)
  }))
}

const acquire = (client: ApiClient, inSession: InSession, operation: Acquire, polling: Polling) => {
  const { _tag, id, lock: name, lockDelayMs = 0, mode = "exclusive", permits = 1, traceparent, ...rest } = operation
  const fields = { name, ...inSession, lockDelayMs, mode, permits, ...rest }
  const overdue = Effect.andThen(Effect.delay(polling.onOverdue, longPollMillis + pollGraceMillis), Effect.never)
  const granted = longPoll(operation.waitMs, polling.isWanted, (wait) => {
    const response = acquireWithin(client, { ...fields, ...wait })
    return wait.pollMs === undefined ? response : Effect.raceFirst(response, overdue)
  })
  return Effect.map(withTraceparent(traceparent, granted), (grant): Outcome | null => {
    if (grant === null) return null
    const { expiresInMs, holdEndsInMs, token } = grant
    return { _tag: "Granted", id, token, expiresInMs, ...(holdEndsInMs === undefined ? undefined : { holdEndsInMs }) }
  })
}

interface Wait {
  readonly waitMs: number
  readonly pollMs?: number
}

/**
 * Waits for a lock by long polling. Each request completes within a minute, because some proxies close requests that
 * are idle for longer. The waiter keeps its position in the queue between requests, and only the last request sets a
 * deadline.
 */
const longPoll = (
  waitMs: number,
  isWanted: () => boolean,
  send: (wait: Wait) => Effect.Effect<Grant, RequestError>
): Effect.Effect<Grant | null, RequestError> =>
  Effect.gen(function*() {
    const clock = yield* Clock.Clock
    const now = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
    const until = now() + waitMs
    while (isWanted()) {
      const leftMs = Math.min(waitMs, Math.max(1, Math.ceil(until - now())))
      const wait = leftMs > longPollMillis
        ? { waitMs: Number.MAX_SAFE_INTEGER, pollMs: longPollMillis }
        : { waitMs: leftMs }
      const granted = yield* Effect.catchIf(send(wait), isWaiting, () => Effect.succeed(null))
      if (granted !== null) return granted
    }
    return null
  })

/** If a poll's response is this late, its connection is presumed dead. */
const pollGraceMillis = 5_000

const isWaiting = (error: unknown): boolean => error instanceof Waiting

type AcquirePayload = Parameters<ApiClient["locks"]["acquireNamed"]>[0]["payload"]

/** Sends an acquire. If the node rejects the wait as too long, retries with half the wait until the node accepts it. */
export const acquireWithin = (client: ApiClient, payload: AcquirePayload): Effect.Effect<Grant, RequestError> =>
  Effect.catchIf(
    client.locks.acquireNamed({ payload }) as Effect.Effect<Grant, RequestError>,
    (error) => isWaitTooLong(error) && Number(payload.waitMs) > 1,
    () => acquireWithin(client, { ...payload, waitMs: Math.floor(Number(payload.waitMs) / 2) })
  )

const isWaitTooLong = (error: unknown): boolean => {
  const problem = problemOf(error)
  return problem?._tag === "InvalidRequest" && problem.field === "waitMs"
}

const release = (client: ApiClient, inSession: InSession, operation: Release) => {
  const { _tag, id, lock: name, ...fields } = operation
  const released = client.locks.releaseNamed({ payload: { name, ...inSession, ...fields } })
  return Effect.map(released, ({ completed }): Outcome => ({ _tag: "Released", id, ...completed && { completed } }))
}

const isProblem = Schema.is(Problem)

/** Extracts the node's error response from a failure. Returns null if the failure is not a recognized response. */
export const problemOf = (error: unknown): Problem | null => {
  if (!(error instanceof Error) || !("_tag" in error)) return null
  if (isProblem(error)) return error
  // The response came from a node of another release or from a proxy.
  if (HttpClientError.isHttpClientError(error) && isPermanentRejection(error)) {
    return proxyRejection(error.response!.status)
  }
  // The request was rejected before its body was read: it is too large, or its origin is forbidden.
  if ("type" in error && "status" in error && "detail" in error && Number(error.status) < 500) {
    return new InvalidRequest({ field: "body", detail: String(error.detail) })
  }
  return null
}

/** Whether a server rejected the request permanently, with a response that this release does not recognize. */
export const isPermanentRejection = (error: unknown): boolean => {
  if (!HttpClientError.isHttpClientError(error)) return false
  const status = error.response?.status ?? 500
  return status >= 400 && !isRetryableStatus(status)
}

export const isRetryableStatus = (status: number): boolean => status >= 500 || retryableStatuses.has(status)

/** The 4xx statuses that may be retried: Request Timeout, Too Early and Too Many Requests. */
const retryableStatuses = new Set([408, 425, 429])
