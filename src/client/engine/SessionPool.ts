/**
 * The sessions of one client, normally one for each TTL in use. Additional sessions are opened when thousands of
 * acquires wait at once, because the cluster retains a limited number of results per session. A lock with `progress` or
 * `atLeast` gets a dedicated session.
 *
 * An idle session is kept for the next acquire, unless the client has many sessions, as when it computes its TTLs.
 */
import { Effect, Equal, Latch } from "effect"
import type { SessionId } from "../../api/FieldSchemas.ts"
import { WaitGroup } from "../../data/WaitGroup.ts"
import type { AcquireRequest } from "./AcquireRequestParams.ts"
import { endSurplusSession } from "./Cleanup.ts"
import { ClientSession, type SessionOptions } from "./ClientSession.ts"
import { WindowDriver } from "./WindowDriver.ts"
import { Withdrawals } from "./Withdrawals.ts"

type PoolOptions = Pick<SessionOptions, "dispatcher" | "fork" | "label" | "sendAfterClose">

/** Idle sessions are closed while the client has sessions for more TTLs than this. */
const ttlsKeptMax = 8

export class SessionPool {
  /** The pending `EndSession` requests for abandoned sessions, whose locks may block this client in the meantime. */
  readonly endRequests = new WaitGroup()
  /** The pending release and `EndSession` requests that a closing client waits for. */
  readonly cleanup = new WaitGroup()
  readonly withdrawals: Withdrawals
  readonly window: WindowDriver
  readonly #options: PoolOptions
  readonly #byTtl = new Map<number, Set<ClientSession>>()
  /** Sessions that the client has abandoned but that may still exist in the cluster. Each latch opens at the end. */
  readonly #lingering = new Map<ClientSession, Latch.Latch>()
  #isClosed = false

  constructor(options: PoolOptions) {
    this.#options = options
    this.window = new WindowDriver(options.dispatcher, options.fork)
    this.withdrawals = new Withdrawals(options.fork)
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  get isEmpty(): boolean {
    return this.#byTtl.size === 0
  }

  get inUse(): ReadonlyArray<ClientSession> {
    const inUse: Array<ClientSession> = []
    for (const sessions of this.#byTtl.values()) {
      for (const session of sessions) if (session.isInUse) inUse.push(session)
    }
    return inUse
  }

  /** Whether the request has an explicit owner that already holds or awaits the lock. */
  hasClaim({ name, owner, ttlMillis }: AcquireRequest): boolean {
    return owner !== null && [...this.#byTtl.get(ttlMillis) ?? []].some(({ claims }) => claims.has(name, owner))
  }

  /** Finds or opens a session for an acquire. An owner that already holds or awaits the lock reuses that session. */
  sessionFor({ atLeastMillis, name, owner, progressMillis, ttlMillis }: AcquireRequest): ClientSession {
    const needsDedicated = progressMillis !== undefined || atLeastMillis !== undefined
    const shared = needsDedicated
      ? []
      : [...this.#byTtl.get(ttlMillis) ?? []].filter(({ isDedicated, isKnownOver }) => !isKnownOver && !isDedicated)
    const ofOwner = owner === null ? undefined : shared.find(({ claims }) => claims.has(name, owner))
    const existing = ofOwner ?? shared.find(({ acceptsAcquires }) => acceptsAcquires)
    if (existing !== undefined) return existing
    const session = new ClientSession({
      ...this.#options,
      ttlMillis,
      progressMillis,
      atLeastMillis,
      endRequests: this.endRequests,
      hasSurplus: () => this.#byTtl.size > ttlsKeptMax,
      onReady: () => this.window.sessionsChanged(),
      onOver: (session) => this.#remove(session)
    })
    this.#byTtl.set(ttlMillis, (this.#byTtl.get(ttlMillis) ?? new Set<ClientSession>()).add(session))
    return session
  }

  /** Renews one session or all sessions ahead of schedule, to fetch a revocation notice. */
  renewNow(id?: SessionId): void {
    for (const session of this.#all) if (id === undefined || Equal.equals(session.id, id)) session.renewNow()
  }

  /** Ends a session that a duplicate request has opened. A duplicated response can name a session that is in use. */
  endSurplus(session: SessionId): void {
    if (!this.#all.some(({ id }) => Equal.equals(id, session))) endSurplusSession(this.#options.dispatcher, session)
  }

  /** Closes all sessions, and rejects further acquires. */
  close(): void {
    this.#isClosed = true
    // The held-back acquires then proceed, and fail.
    this.window.connected(false)
    for (const session of this.#all) session.close(this.cleanup)
    // The program may have just released a lost lock. During an outage, waiting for that would only delay the close.
    if (!this.#options.dispatcher.isResponsive) return
    const done = this.cleanup.add()
    if (!this.endRequests.wait(done)) done()
  }

  /** After `close`, waits until the work under all locks has ended or their leases have expired. */
  readonly drained: Effect.Effect<void> = Effect.suspend(() =>
    Effect.forEach([...this.#lingering], ([session, ended]) => {
      const millis = Math.ceil(session.drainMillis)
      const wait = millis === 0 ? Effect.void : Effect.raceFirst(ended.await, Effect.sleep(millis))
      return Effect.map(wait, () => session.warnOfRunningWork())
    }, { concurrency: "unbounded", discard: true })
  )

  get #all(): ReadonlyArray<ClientSession> {
    return [...this.#byTtl.values(), this.#lingering.keys()].flatMap((sessions) => [...sessions])
  }

  #remove(session: ClientSession): void {
    const sameTtl = this.#byTtl.get(session.ttlMillis)
    if (sameTtl?.delete(session) === true && sameTtl.size === 0) this.#byTtl.delete(session.ttlMillis)
    const ended = this.#lingering.get(session)
    if (session.isLingering) return void this.#lingering.set(session, ended ?? Latch.makeUnsafe())
    this.#lingering.delete(session)
    return void ended?.openUnsafe()
  }
}
