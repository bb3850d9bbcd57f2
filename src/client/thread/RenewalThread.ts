/**
 * A client's side of the renewal thread, which keeps its locks while synchronous work blocks the event loop
 * (docs/adr/0022-renewal-thread.md). The thread starts with the first grant, because the work may block at once.
 */
import { Effect, Redacted, Result, type Scope } from "effect"
import type { SessionId } from "../../api/FieldSchemas.ts"
import type { SessionExpired } from "../../api/Problems.ts"
import * as BatchCodec from "../../api/rpc/BatchCodec.ts"
import type { Notice } from "../../api/rpc/StreamProtocol.ts"
import { framed } from "../../api/rpc/Wire.ts"
import { lostFraction, renewFraction } from "../engine/LeaseFractions.ts"
import { failureFrom, hostOf } from "../engine/Observations.ts"
import type { PendingCalls } from "../engine/PendingCalls.ts"
import type { SessionFacts } from "../LossDiagnosis.ts"
import { never, type Report, type Route, SharedTimes, Slot } from "./Protocol.ts"
import { decodeReply, operationId } from "./Reports.ts"
import type { RoutedLink } from "./Routes.ts"
import * as SharedWorker from "./SharedWorker.ts"

/** The latest definite response that the thread has received for a session. */
interface ThreadRenewal {
  readonly sentAt: number
  /** A node repeats each notice until the grant is released, so the latest response contains all that matter. */
  readonly notices: ReadonlyArray<Notice>
  readonly expiry: SessionExpired | null
}

/** Two missed heartbeats count as a blocked loop. A loop that pauses for less can renew in time itself. */
const heartbeatFraction = 1 / 20
const heartbeatMillisMax = 250

const failedMessage = ({ message }: Error): string =>
  `the renewal thread has failed, so synchronous work can lose its lock: ${message}`

export class RenewalThread {
  readonly #calls: PendingCalls
  readonly #onFailure: (error: Error) => void
  readonly #leases = new Map<number, SharedLease>()
  #route: Route | null = null
  #port: SharedWorker.ThreadPort | null = null
  #isStopped = false
  #lastId = 0

  /** The thread serves the client until the scope closes. */
  static make(
    calls: PendingCalls,
    fork: (effect: Effect.Effect<void>) => unknown
  ): Effect.Effect<RenewalThread, never, Scope.Scope> {
    return Effect.acquireRelease(
      Effect.sync(() => new RenewalThread(calls, (error) => fork(Effect.logWarning(failedMessage(error))))),
      (thread) => Effect.sync(() => thread.#stop())
    )
  }

  constructor(calls: PendingCalls, onFailure: (error: Error) => void) {
    this.#calls = calls
    this.#onFailure = onFailure
  }

  /** Called with each connection that becomes active. */
  connected({ route = null }: RoutedLink): void {
    this.#route = route
    this.#port?.send({ route })
  }

  /** Starts to watch a session. Returns undefined if this client cannot use the thread. */
  watch(session: SessionId, ttlMillis: number, renewedAt: number): SharedLease | undefined {
    if (this.#route === null || this.#isStopped) return undefined
    const port = this.#port ??= this.#connect()
    if (port === null) return undefined
    const id = ++this.#lastId
    const heartbeatMillis = Math.min(heartbeatMillisMax, ttlMillis * heartbeatFraction)
    const shared = new SharedLease(heartbeatMillis, () => this.#receive(), () => this.#leases.delete(id))
    shared.heartbeat(renewedAt, this.#calls.now)
    this.#leases.set(id, shared)
    const batch = BatchCodec.batch.encode([{ session, operations: [{ _tag: "RenewSession", id: operationId }] }])
    port.send({
      lease: {
        id,
        memory: shared.memory,
        // A copy, because a message port would send the whole pool of small buffers.
        frame: Uint8Array.from(framed(batch)),
        json: JSON.stringify({ session: Redacted.value(session) }),
        renewMillis: ttlMillis * renewFraction,
        lostMillis: ttlMillis * lostFraction,
        heartbeatMillis
      }
    })
    return shared
  }

  #stop(): void {
    this.#isStopped = true
    this.#port?.close()
    this.#port = null
  }

  #connect(): SharedWorker.ThreadPort | null {
    const port = Result.getOrNull(Result.try(() => SharedWorker.connect(this.#onFailure)))
    this.#isStopped = port === null
    port?.send({ route: this.#route })
    return port
  }

  #receive(): void {
    for (let report = this.#port?.receive(); report; report = this.#port?.receive()) this.#apply(report)
  }

  /** Only `SessionExpired` is final. The application may have a newer key than one that a node has rejected. */
  #apply({ address, lease: id, reply, sentAt }: Report): void {
    const lease = this.#leases.get(id)
    if (lease === undefined) return
    const response = decodeReply(reply)
    const failure = typeof response === "string"
      ? { kind: "unreachable", text: response } as const
      : response._tag === "Failed" && failureFrom(response.problem, true)
    if (failure) this.#calls.observations.recordFailure(address, { node: hostOf(address), ...failure }, sentAt)
    if (typeof response === "string") return
    if (response._tag === "SessionRenewed") lease.offer({ sentAt, notices: response.notices ?? [], expiry: null })
    else if (response.problem._tag === "SessionExpired") lease.offer({ sentAt, notices: [], expiry: response.problem })
  }
}

/** The state of one session that the client shares with the thread. */
export class SharedLease {
  /** While the event loop runs, `heartbeat` must be called at least this often. */
  readonly heartbeatMillis: number
  readonly #times = new SharedTimes()
  readonly #receive: () => void
  readonly #onEnd: () => void
  #latest: ThreadRenewal | undefined

  constructor(heartbeatMillis: number, receive: () => void, onEnd: () => void) {
    this.heartbeatMillis = heartbeatMillis
    this.#receive = receive
    this.#onEnd = onEnd
  }

  get memory(): SharedArrayBuffer {
    return this.#times.memory
  }

  /** Reports that the event loop is running. */
  heartbeat(renewedAt: number, now: number): void {
    this.#times.set(Slot.renewedAt, renewedAt)
    this.#times.set(Slot.heartbeatAt, Math.max(0, now))
  }

  /** Allows renewals before this time, or none. */
  renewUntil(millis: number | null): void {
    this.#times.set(Slot.renewUntil, millis ?? never)
  }

  offer(renewal: ThreadRenewal): void {
    if (renewal.sentAt >= (this.#latest?.sentAt ?? -Infinity)) this.#latest = renewal
  }

  /** Returns what the thread has received since the previous call, if anything. */
  take(): ThreadRenewal | undefined {
    this.#receive()
    const latest = this.#latest
    this.#latest = undefined
    return latest
  }

  /** A blocked event loop does not explain a loss if the thread has tried to renew. */
  factsSince(renewedAt: number): Partial<SessionFacts> {
    return this.#times.get(Slot.attemptedAt) > Math.max(0, renewedAt) ? { pauseMs: 0, isRenewing: true } : {}
  }

  end(): void {
    this.#times.set(Slot.heartbeatAt, never)
    this.#onEnd()
  }
}
