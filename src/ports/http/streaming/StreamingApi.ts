/**
 * Serves the streaming API (`docs/reference/streaming.md`) on any connection that carries messages: Stream → Schema →
 * client stream. `WebSocketRoute.ts` supplies the connections of the HTTP port.
 */
import { Clock, Context, Data, Deferred, Effect, FiberSet, Layer, Stream } from "effect"
import { Limits } from "../../../api/Limits.ts"
import { lossesPerRequestMax } from "../../../api/LossReport.ts"
import { overloaded } from "../../../api/OverloadLimits.ts"
import { Forbidden, InvalidRequest, type NotAllowed, Unauthenticated } from "../../../api/Problems.ts"
import type { Problem } from "../../../api/rpc/StreamProtocol.ts"
import { Flow } from "../../../node/admission/Flow.ts"
import { denialDelayMillis, Guard } from "../../../server/access/AuthorizationGuard.ts"
import { type Caller, credentialIn, withCredential } from "../../../server/access/Caller.ts"
import { LocalNode } from "../../../server/LocalNodeState.ts"
import { stopped } from "../../../server/locks/Drain.ts"
import { countStreamResponse, Traffic } from "../../../server/metrics/TrafficCounters.ts"
import { type ClientStream, type StreamObserver, waitingMax } from "../../../server/streams/ClientStream.ts"
import * as StreamSet from "../../../server/streams/StreamSet.ts"
import { monotonicMillis } from "../../../time/Timer.ts"
import { Pacer, StreamPace } from "../../CpuPacer.ts"
import * as IdleMonitor from "./IdleMonitor.ts"
import * as NodeEvents from "./NodeEvents.ts"
import {
  type Authenticate,
  messageBytesMax,
  messageDecoder,
  messageRequestsMax,
  opNames,
  type Request
} from "./Requests.ts"
import { closingEvent, encodeResponse, encoding, joinMessages, statusOf } from "./Responses.ts"
import { graceMillis, UndeliveredAcquires } from "./UndeliveredAcquires.ts"

export interface Connection {
  /** The authenticated caller. */
  readonly caller: Caller
  /** The client's messages. The stream ends when the client disconnects. */
  readonly messages: Stream.Stream<string | Uint8Array>
  readonly send: (message: string) => void
  /** Receives a function that returns whether a disconnect could leave operations to withdraw. */
  readonly onOpen?: (hasOperations: () => boolean) => void
}

export class StreamingApi extends Context.Service<StreamingApi, {
  /** Serves a connection until either side ends it, and returns the WebSocket close code. */
  readonly serve: (connection: Connection) => Effect.Effect<number>
  /** Sends the buffered responses and ends all connections. */
  readonly end: Effect.Effect<void>
}>()("server/http/StreamingApi") {
  static readonly layer = Layer.effect(StreamingApi, Effect.suspend(() => make))
}

/** The `waitMs` setting limits HTTP requests, which can wait longer by polling. A stream needs no polling. */
const waitMillisMin = 3_600_000

/** The number of requests that a connection may start before it yields to the others. */
const requestsPerTurn = 256

/** A message waits for its turn before it is decoded, so its length stands for the number of its requests. */
const typicalRequestBytes = 100

export const closeCodes = { normal: 1000, goingAway: 1001, policyViolation: 1008 }

/** The node closes a connection through no fault of the client. */
class GoingAway extends Data.TaggedError("GoingAway")<{ readonly problem: Problem }> {}

const makeShared = Effect.gen(function*() {
  const limits = yield* Limits
  const waitMs = Math.max(waitMillisMin, limits.waitMillisMax)
  const clock = yield* Clock.Clock
  const traffic = yield* Traffic
  const responded: StreamObserver["responded"] = ({ _tag }, result, millis) =>
    countStreamResponse(traffic, opNames[_tag], statusOf(result), millis / 1000)
  return {
    now: () => monotonicMillis(clock),
    responded,
    guard: yield* Guard,
    node: yield* LocalNode,
    traffic,
    streams: yield* StreamSet.make<string>("stream", waitMs),
    subscribe: yield* NodeEvents.make({
      messageBytes: messageBytesMax,
      messageRequests: messageRequestsMax,
      waits: waitingMax,
      waitMs,
      idleMs: IdleMonitor.idleMillisMax,
      graceMs: graceMillis,
      losses: lossesPerRequestMax
    }),
    // Built on first use, so that a node without streaming clients does not keep the Schemas.
    decoder: yield* Effect.cached(Effect.sync(() => messageDecoder(limits))),
    idle: yield* IdleMonitor.make,
    pacer: yield* Pacer.make(),
    fork: yield* FiberSet.makeRuntime()
  }
})
type Shared = Effect.Success<typeof makeShared>
type Decode = ReturnType<typeof messageDecoder>

const make = Effect.map(
  makeShared,
  (shared) => StreamingApi.of({ serve: (connection) => serve(shared, connection), end: shared.streams.end })
)

const serve = Effect.fnUntraced(function*(shared: Shared, { messages, send, ...connection }: Connection) {
  const { fork, guard, idle, node, now, responded, streams, traffic } = shared
  // A copy, because `authenticate` changes it.
  const caller = { ...connection.caller, flow: new Flow({ resends: true }) }
  const ended = yield* Deferred.make<void, GoingAway | InvalidRequest | NotAllowed>()
  const goAway = (problem: Problem) => Deferred.doneUnsafe(ended, Effect.fail(new GoingAway({ problem })))
  const undelivered = new UndeliveredAcquires(node.freshness, now)
  const stream = yield* streams.add({
    caller,
    encoding,
    observer: { responded, undelivered: (cancel) => undelivered.add(cancel) },
    send: (items) => joinMessages(items, send),
    ended: () => goAway(stopped())
  })
  // Callbacks instead of fibers, because a node has thousands of connections.
  const activity = { isActive: false, onIdle: () => goAway(idleTooLong) }
  idle.add(activity)
  const onDenied = (denial: NotAllowed) => fork(Effect.delay(Deferred.fail(ended, denial), denialDelayMillis))
  const stopWatching = guard.isExempt(caller) ? null : guard.watchPermission(caller, "whoAmI", undefined, onDenied)
  traffic.streamConnections += 1
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      caller.flow.close("gone")
      idle.remove(activity)
      stopWatching?.()
      traffic.streamConnections -= 1
      fork(undelivered.withdrawAfterGrace(stream))
    })
  )
  yield* shared.subscribe(caller, (event) => stream.send(event))
  streams.flush()
  const handler = new RequestHandler(shared, yield* shared.decoder, stream, caller)
  connection.onOpen?.(() => handler.isReceiving || undelivered.pendingCount(stream) > 0)
  const close = (code: number, problem: Problem) => {
    streams.flush()
    send(`[${closingEvent(problem)}]`)
    return code
  }
  const read = Stream.runForEach(messages, (message) => {
    activity.isActive = true
    undelivered.forgetRetried()
    return handler.receive(message)
  })
  yield* Effect.forkScoped(Deferred.into(read, ended), { startImmediately: true })
  return yield* Deferred.await(ended).pipe(Effect.match({
    onSuccess: () => closeCodes.normal,
    onFailure: (error) =>
      error._tag === "GoingAway" ? close(closeCodes.goingAway, error.problem) : close(closeCodes.policyViolation, error)
  }))
}, Effect.scoped)

/** Starts the requests of one connection, in order. */
class RequestHandler {
  readonly #shared: Shared
  readonly #stream: ClientStream<string>
  readonly #caller: Caller
  readonly #decode: Decode
  readonly #pace: StreamPace
  #isReceiving = false

  constructor(shared: Shared, decode: Decode, stream: ClientStream<string>, caller: Caller & { readonly flow: Flow }) {
    this.#shared = shared
    this.#decode = decode
    this.#stream = stream
    this.#caller = caller
    this.#pace = new StreamPace(shared.pacer, caller.flow)
  }

  /** Whether the connection may have requests that have arrived but not started. */
  get isReceiving(): boolean {
    return this.#isReceiving
  }

  receive(message: string | Uint8Array): Effect.Effect<void, InvalidRequest> {
    this.#isReceiving = true
    if (!this.#pace.mustWait(requestsPerTurn)) return this.#decodeAndStart(message)
    return Effect.flatMap(this.#pace.wait(message.length / typicalRequestBytes), () => this.#decodeAndStart(message))
  }

  #decodeAndStart(message: string | Uint8Array): Effect.Effect<void, InvalidRequest> {
    // Decoding counts too, so that neither empty nor large messages can occupy the node.
    this.#pace.charge(1 + Math.floor(message.length / 1_024))
    return Effect.flatMapEager(this.#decode(message), (requests) => this.#start(requests, 0))
  }

  #start(requests: ReadonlyArray<Request>, from: number): Effect.Effect<void, InvalidRequest> {
    const { streams, traffic } = this.#shared
    for (let at = from; at < requests.length; at++) {
      if (at > from && this.#pace.mustWait(requestsPerTurn)) {
        return Effect.flatMap(this.#pace.wait(requests.length - at), () => this.#start(requests, at))
      }
      const request = requests[at]!
      if (this.#stream.isInFlight(request.id)) return Effect.fail(duplicateId(request.id))
      this.#pace.charge(1)
      traffic.streamRequests += 1
      if (request._tag === "Authenticate") {
        return Effect.flatMap(this.#authenticate(request), () => this.#start(requests, at + 1))
      }
      this.#stream.start(request, request.session, request.seqDone)
    }
    this.#isReceiving = false
    // Requests that need no consensus have completed already.
    streams.flush()
    return Effect.void
  }

  #authenticate({ id, key }: Authenticate): Effect.Effect<void> {
    const { now, traffic } = this.#shared
    const startedAt = now()
    const respond = (status: number, response: string) => {
      countStreamResponse(traffic, opNames.Authenticate, status, (now() - startedAt) / 1000)
      this.#stream.send(response)
    }
    return Effect.match(replaceCredential(this.#shared, this.#caller, key), {
      onFailure: (problem) => respond(problem.status, encodeResponse(id, problem)),
      onSuccess: () => respond(204, JSON.stringify({ id, status: 204 }))
    })
  }
}

const idleTooLong = new InvalidRequest({
  field: "message",
  detail: `The connection sent no message for ${IdleMonitor.idleMillisMax / 1000} seconds. ` +
    "Send `ping` to keep it open."
})

const duplicateId = (id: number) =>
  new InvalidRequest({ field: "id", detail: `The \`id\` ${id} belongs to a request that has no response yet.` })

/** Later requests wait for the verification, and they may be renewals. */
const verificationMillisMax = 500

/** Changes the caller in place, so that the permission checks of its waiters use the new credential. */
const replaceCredential = Effect.fnUntraced(function*({ guard, node }: Shared, caller: Caller, key: string) {
  const credential = credentialIn(key)
  if (credential === null) {
    return yield* new Unauthenticated({ detail: "This is not an access key or an identity token." })
  }
  const next = withCredential(caller, credential)
  yield* Effect.timeoutOrElse(guard.catchUpFor(next), {
    duration: verificationMillisMax,
    orElse: () => Effect.fail(overloaded("authentication", "This node could not verify the credential in time."))
  })
  const denial = guard.authorize(next, "whoAmI")
  if (denial !== null) return yield* denial
  if (node.accountOf(next) !== node.accountOf(caller)) {
    return yield* new Forbidden({
      detail: "This credential belongs to another account. Open a new connection with it."
    })
  }
  return Object.assign(caller, next)
})
