/**
 * The HTTP transport, for networks that allow only HTTP. Each operation is a separate request, and a blocking
 * acquire keeps its request open. Any node can be used, because it forwards to the leader.
 *
 * Closing a connection aborts its requests, which makes the node cancel any acquire that has not been resent yet. When
 * the client switches nodes, the old connection is therefore closed only after it has drained.
 */
import { Deferred, Effect, FiberSet, Layer, Queue, Redacted, Schema, type Scope, Stream } from "effect"
import type { WatchEvent } from "../../api/Events.ts"
import { isNotAllowed, NodeTooOld, type NotAllowed } from "../../api/Problems.ts"
import type { Group, Operation } from "../../api/rpc/StreamProtocol.ts"
import { CurrentHostNames } from "../../net/HostNames.ts"
import { NoAnswer, type NoNodeAnswers, unreachableError } from "../ClientErrors.ts"
import { WatchCursor, whileReady } from "../WatchCursor.ts"
import { ClientTransport, type Link, type OnOutcomes } from "./ClientTransport.ts"
import { describeHttpError, hadSocket } from "./ConnectionErrorHints.ts"
import { makeRotation } from "./Credentials.ts"
import { isSingleNode } from "./DnsDiscovery.ts"
import { type ApiClient, isPermanentRejection, makeApiClient, outcomeOf, problemOf } from "./HttpOperations.ts"
import * as IdleConnections from "./IdleConnections.ts"
import type { DialOptions, NetworkTransport } from "./NetworkTransport.ts"
import { hostOf, type HttpNode, type HttpTarget } from "./NodeUrl.ts"
import { DialFailed } from "./streaming/MessageSocket.ts"
import { withStreaming } from "./streaming/StreamingTransport.ts"
import { dialWebSocket } from "./streaming/WebSocketDial.ts"

/** How long a node has to respond to a watch's first request, excluding the DNS lookup. */
const timeoutMillis = 3_000

const removed = "is no longer in DNS"

/** With `streaming`, plain HTTP is only the fallback for the streaming API. */
export const layer = (nodes: ReadonlyArray<HttpNode>, { streaming = false } = {}): Layer.Layer<ClientTransport> =>
  Layer.effect(
    ClientTransport,
    Effect.map(Effect.scope, (scope) => {
      const byUrl = new Map(nodes.map((node) => [node.url, node]))
      let found: ReadonlyMap<string, HttpTarget> = byUrl
      const tried = new Set<string>()
      const http: NetworkTransport = {
        nodes: [...byUrl.keys()],
        nodesNow: Effect.map(Effect.forEach(nodes, targetsOf), (targets) => {
          found = new Map(targets.flat().map((target) => [addressOf(target), target]))
          return [...found.keys()]
        }),
        isAlias: (address) => [...found.values()].some(({ ip, url }) => url === address && ip !== undefined),
        capabilities: { canStream: false, canFallBack: false, keepsSpare: false },
        followsLeader: false,
        isRemote: true,
        connect: Effect.fnUntraced(function*(address: string, onOutcomes: OnOutcomes, options?: DialOptions) {
          const target = found.get(address)
          if (target === undefined) return yield* new NoAnswer({ address, why: removed })
          // The client reconnects after a fault, which may have affected the idle connections too.
          if (tried.has(address)) yield* IdleConnections.close(target, scope)
          if (target.ip === undefined) tried.add(address)
          const closeIdle = yield* Effect.cachedWithTTL(IdleConnections.close(target, scope), "1 second")
          return yield* connect(target, onOutcomes, (id, why) =>
            Effect.suspend(() => {
              options?.onRequestLost?.(id, why)
              return closeIdle
            }))
        }),
        watch: (prefix) => watch(nodes, prefix)
      }
      if (!streaming) return http
      const rotationOf = makeRotation()
      return withStreaming(http, (address) => {
        const target = found.get(address)
        return target
          ? dialWebSocket(target, rotationOf)
          : Effect.fail(new DialFailed({ kind: "unreachable", why: removed }))
      })
    })
  )

/**
 * Each address of the host name is a node, as far as earlier connections have resolved the name. The URL itself remains
 * a target, because `fetch` may reach it through a proxy where direct connections fail.
 */
const targetsOf = (node: HttpNode): Effect.Effect<ReadonlyArray<HttpTarget>> =>
  Effect.map(CurrentHostNames, (names) => {
    const ips = names.known(hostOf(node.url))
    return isSingleNode(ips) ? [node] : [node, ...ips.map((ip) => ({ ...node, ip }))]
  })

const addressOf = ({ ip, url }: HttpTarget): string => ip === undefined ? url : `${url} via ${ip}`

const connect = Effect.fnUntraced(function*(
  node: HttpTarget,
  onOutcomes: OnOutcomes,
  onRequestLost: (id: number, why: string) => Effect.Effect<void>
) {
  const address = addressOf(node)
  // `fetch` does not expose its lookup, and `targetsOf` needs the host's addresses.
  yield* Effect.forkScoped((yield* CurrentHostNames).awaitLookup(hostOf(node.url)), { startImmediately: true })
  const client = yield* probe(node)
  let isDraining = false
  const ended = Deferred.makeUnsafe<never, NoAnswer>()
  const requests = yield* FiberSet.make()
  const fork = yield* FiberSet.runtime(requests)()
  const latest = new Map<string, number>()
  // One silent connection shows that waiting acquires may never get their grants, even if other requests succeed.
  const onSilence = Effect.asVoid(Deferred.fail(ended, new NoAnswer({ address, why: "left a request unanswered" })))
  const request = (group: Group, operation: Operation) => {
    const { id } = operation
    const claim = claimOf(group, operation)
    if (claim !== null) latest.set(claim, id)
    // If the acquire has since been resent, this request can fail only by running into the timeout of Node's `fetch`.
    const isReplaced = () => claim !== null && latest.get(claim) !== id
    const isWanted = () => !isDraining && !isReplaced()
    const response = outcomeOf(client, group, operation, {
      isWanted,
      onOverdue: Effect.when(onSilence, Effect.sync(isWanted))
    })
    return response.pipe(
      Effect.matchEffect({
        onSuccess: (outcome) => outcome === null ? Effect.void : Effect.sync(() => onOutcomes([outcome])),
        onFailure: (error) => {
          const problem = problemOf(error)
          if (problem !== null) return Effect.sync(() => onOutcomes([{ _tag: "Failed", id, problem }]))
          if (isReplaced()) return Effect.void
          if (hadSocket(error)) return onRequestLost(id, describeHttpError(error))
          return Effect.asVoid(Deferred.fail(ended, lost(address)))
        }
      }),
      Effect.andThen(Effect.sync(() => {
        if (claim !== null && !isReplaced()) latest.delete(claim)
      }))
    )
  }
  return {
    address,
    isPooled: true,
    send: (groups) =>
      Effect.sync(() => {
        for (const group of groups) for (const operation of group.operations) fork(request(group, operation))
      }),
    ended: Deferred.await(ended),
    // The next connection resends the acquires that are still waiting.
    drained: Effect.suspend(() => {
      isDraining = true
      return FiberSet.awaitEmpty(requests)
    })
  } satisfies Link
})

/** Returns a key for an acquire's session, owner and lock. Only the latest attempt with a given key matters. */
const claimOf = ({ session }: Group, operation: Operation): string | null =>
  session === undefined || operation._tag !== "Acquire"
    ? null
    : JSON.stringify([Redacted.value(session), operation.owner, operation.lock])

const isRefusal = (error: unknown): boolean => isNotAllowed(error) || error instanceof NodeTooOld

const noAnswerOf = (address: string, error: unknown) =>
  new NoAnswer({ address, why: describeHttpError(error), ...(isNotAllowed(error) ? { refusal: error } : {}) })

const lost = (address: string) => new NoAnswer({ address, why: "ended the connection" })

/** Checks that a node responds at this URL. The scope owns the connections, except those of `fetch`. */
const probe = Effect.fnUntraced(function*(node: HttpTarget): Effect.fn.Return<ApiClient, NoAnswer, Scope.Scope> {
  const address = addressOf(node)
  const client = yield* Effect.mapError(
    makeApiClient(node.url, node.headers, IdleConnections.layerFetch(node.url), {
      ip: node.ip,
      scope: yield* Effect.scope
    }),
    ({ message: why }) => new NoAnswer({ address, why })
  )
  yield* client.cluster.status().pipe(
    // A rejection still proves that a node is responding. The next request will report the same error.
    Effect.catchIf(isRefusal, () => Effect.void),
    Effect.mapError((error) => noAnswerOf(address, error))
  )
  return client
})

/** The connection timeout, excluding DNS. `fetch` does not expose its lookup, so a parallel lookup starts the timer. */
const timeout = Effect.fnUntraced(function*(node: HttpTarget): Effect.fn.Return<never, NoAnswer> {
  yield* (yield* CurrentHostNames).awaitLookup(hostOf(node.url))
  yield* Effect.sleep(timeoutMillis)
  return yield* new NoAnswer({ address: addressOf(node), why: `no response within ${timeoutMillis / 1000} s` })
})

const watch = (nodes: ReadonlyArray<HttpNode>, prefix: string) =>
  Stream.callback<WatchEvent, NoNodeAnswers | NotAllowed>((queue) => followEvents(nodes, prefix, queue), {
    bufferSize: 256
  })

/** Reads events from each node in turn, resuming after the last event. Fails if no node responds at the start. */
const followEvents = Effect.fnUntraced(function*(
  nodes: ReadonlyArray<HttpNode>,
  prefix: string,
  queue: Queue.Enqueue<WatchEvent>
): Effect.fn.Return<never, NoNodeAnswers | NotAllowed, Scope.Scope> {
  const cursor = new WatchCursor()
  const scope = yield* Effect.scope
  let hasStarted = false
  while (true) {
    const failures: Array<NoAnswer> = []
    for (const node of nodes) {
      const onEvent = (event: WatchEvent) => Effect.asVoid(Queue.offerAll(queue, cursor.advance(event)))
      const listen = Effect.gen(function*() {
        const client = yield* Effect.raceFirst(probe(node), timeout(node))
        const failure = yield* listenTo(client, prefix, cursor.after, onEvent)
        if (isRefusal(failure) || isPermanentRejection(failure)) return yield* noAnswerOf(node.url, failure)
        // Behind a load balancer, an idle connection could lead to the same node again.
        if (failure === null) yield* IdleConnections.close(node, scope)
        cursor.ended()
        hasStarted = true
        if (Schema.isSchemaError(failure) && cursor.after !== undefined) {
          yield* Queue.offer(queue, cursor.skip(cursor.after))
        }
      })
      yield* Effect.catchTag(Effect.scoped(listen), "NoAnswer", (error) => Effect.sync(() => failures.push(error)))
    }
    if (!hasStarted || failures.some(({ refusal }) => refusal !== undefined)) return yield* unreachableError(failures)
    yield* Effect.sleep(reconnectMillis)
  }
})

/** Reads watch events until the stream ends or goes silent, or the node is not ready. Returns the error, if any. */
const listenTo = (
  client: ApiClient,
  prefix: string,
  after: string | undefined,
  onEvent: (event: WatchEvent) => Effect.Effect<void>
): Effect.Effect<unknown> => {
  const headers = after === undefined ? {} : { "last-event-id": after }
  const events = Stream.unwrap(client.events.watch({ query: { prefix, words: "2" }, headers })).pipe(
    Stream.timeout(idleMillisMax),
    Stream.map((event) => event as WatchEvent)
  )
  const isReady = Effect.suspend(() => client.health.ready()).pipe(
    Effect.as(true),
    Effect.catchTag("NoLeader", () => Effect.succeed(false))
  )
  return whileReady(events, isReady).pipe(
    Stream.runForEach(onEvent),
    Effect.match({ onSuccess: () => null, onFailure: (error: unknown) => error })
  )
}

/** The idle timeout of a watch: twice the longest interval between a node's messages. */
const idleMillisMax = 30_000

const reconnectMillis = 500
