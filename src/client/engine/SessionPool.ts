/**
 * The sessions of one client, normally one for each TTL in use. Additional sessions are opened when thousands of
 * acquires wait at once, because the cluster retains a limited number of results per session. A lock with `progress` or
 * `atLeast` gets a dedicated session.
 *
 * An idle session is kept for the next acquire while its connection lasts. `ConnectionCheck` confirms that after a
 * silence, and for any acquire with an explicit owner, which two copies of a process would even be granted together.
 */
import { Effect, Equal, Latch } from "effect"
import type { SessionId } from "../../api/FieldSchemas.ts"
import { WaitGroup } from "../../data/WaitGroup.ts"
import type { AcquireRequest } from "./AcquireRequestParams.ts"
import { endSurplusSession } from "./Cleanup.ts"
import { ClientSession, type SessionOptions, ttlMillisMin } from "./ClientSession.ts"
import { WindowDriver } from "./WindowDriver.ts"
import { Withdrawals } from "./Withdrawals.ts"

interface PoolOptions extends Pick<SessionOptions, "calls" | "fork" | "label" | "thread"> {
  /** Keeps the process alive until the returned function is called. */
  readonly keepProcessAlive: () => () => void
}

/** Idle sessions are closed while the client has sessions for more TTLs than this, as when it computes its TTLs. */
const ttlsKeptMax = 8

/** A dropped session stays in the cluster for its TTL. */
const idleTtlMillisMax = 60_000

/** After this silence, the process may be a copy whose connection is dead. Starting a copy takes longer. */
const silenceMillis = 100

export class SessionPool {
  /** The pending `EndSession` requests for abandoned sessions, whose locks may block this client in the meantime. */
  readonly endRequests = new WaitGroup()
  /** The pending release and `EndSession` requests that a closing client waits for. */
  readonly cleanup = new WaitGroup()
  readonly withdrawals: Withdrawals
  readonly window: WindowDriver
  /** Why new acquires fail at present, or null. */
  refusal: string | null = null
  readonly #options: PoolOptions
  readonly #byTtl = new Map<number, Set<ClientSession>>()
  /** The sessions that exist only for holders that have not stopped yet. Each latch opens at the end. */
  readonly #lingering = new Map<ClientSession, Latch.Latch>()
  #isClosed = false
  #closeDeadline = -Infinity

  constructor(options: PoolOptions) {
    this.#options = options
    this.window = new WindowDriver(options.calls, options.fork)
    this.withdrawals = new Withdrawals(options.fork)
  }

  get thread(): PoolOptions["thread"] {
    return this.#options.thread
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** One TTL after the first call of `close`. */
  get closeDeadline(): number {
    return this.#closeDeadline
  }

  /** After `close`, whether work is still running under a lock that the client has to release. */
  get hasWork(): boolean {
    return this.#lingering.size > 0
  }

  get isEmpty(): boolean {
    return this.#byTtl.size === 0
  }

  get inUse(): ReadonlyArray<ClientSession> {
    const inUse: Array<ClientSession> = []
    for (const sessions of [...this.#byTtl.values(), this.#lingering.keys()]) {
      for (const session of sessions) if (session.isInUse) inUse.push(session)
    }
    return inUse
  }

  /** Whether the request has an explicit owner that already holds or awaits the lock. */
  hasClaim({ name, owner, ttlMillis }: AcquireRequest): boolean {
    return owner !== null && [...this.#byTtl.get(ttlMillis) ?? []].some(({ claims }) => claims.has(name, owner))
  }

  /** Finds or opens a session for an acquire. An owner that already holds or awaits the lock reuses that session. */
  sessionFor({ atLeastMillis, name, owner, progressMillis, ttlMillis }: AcquireRequest, now: number): ClientSession {
    const needsDedicated = progressMillis !== undefined || atLeastMillis !== undefined
    const shared = needsDedicated
      ? []
      : [...this.#byTtl.get(ttlMillis) ?? []].filter((session) => !session.isOverAt(now) && !session.isDedicated)
    const ofOwner = owner === null ? undefined : shared.find(({ claims }) => claims.has(name, owner))
    const existing = ofOwner ?? shared.find(({ acceptsAcquires }) => acceptsAcquires)
    const wasSilent = now - this.#options.calls.observations.receivedAt >= silenceMillis
    if ((wasSilent || owner !== null) && existing?.isIdle === true) {
      existing.check.start(owner === null ? existing.seqDone + 1 : null, existing.lostAt)
    }
    if (existing !== undefined) return existing
    const session = new ClientSession({
      ...this.#options,
      ttlMillis,
      progressMillis,
      atLeastMillis,
      endRequests: this.endRequests,
      hasSurplus: () => !this.#keepsIdle(ttlMillis),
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

  /** Drops the idle sessions, because their connection has ended. */
  dropIdle(): void {
    for (const session of this.#all) if (session.isIdle) session.drop()
  }

  /** Ends a session that a duplicate request has opened. A duplicated response can name a session that is in use. */
  endSurplus(session: SessionId): void {
    if (!this.#all.some(({ id }) => Equal.equals(id, session))) endSurplusSession(this.#options.calls, session)
  }

  /** Closes all sessions, and rejects further acquires. */
  close(): void {
    const { calls } = this.#options
    const all = this.#all
    if (!this.#isClosed) {
      this.#closeDeadline = calls.now +
        all.reduce((most, { ttlMillis }) => Math.max(most, ttlMillis), ttlMillisMin)
    }
    this.#isClosed = true
    // The held-back acquires then proceed, and fail.
    this.window.connected(false)
    for (const session of all) {
      session.close({ add: () => this.#addCleanup() })
      if (session.isLingering) this.#addLingering(session)
    }
    // The program may have just released a lost lock. During an outage, waiting for that would only delay the close.
    if (!calls.isResponsive) return
    const done = this.cleanup.add()
    if (!this.endRequests.wait(done)) done()
  }

  /** After `close`, waits for the work under each session until its `drainMillis` have passed. */
  readonly drained: Effect.Effect<void> = Effect.suspend(() =>
    Effect.forEach([...this.#lingering], ([session, ended]) => {
      const millis = Math.ceil(session.drainMillis)
      return millis === 0 ? Effect.void : Effect.raceFirst(ended.await, Effect.sleep(millis))
    }, { concurrency: "unbounded", discard: true })
  )

  /** Waits until `hasWork` is false. */
  readonly workEnded: Effect.Effect<void> = Effect.suspend(() =>
    Effect.forEach([...this.#lingering.values()], (ended) => ended.await, { discard: true })
  )

  get #all(): ReadonlyArray<ClientSession> {
    return [...new Set([...this.#byTtl.values(), this.#lingering.keys()].flatMap((sessions) => [...sessions]))]
  }

  /** Plain HTTP has no connection with which a session could end, and a limited account needs all its sessions. */
  #keepsIdle(ttlMillis: number): boolean {
    const { active } = this.#options.calls
    return this.#byTtl.size <= ttlsKeptMax && ttlMillis <= idleTtlMillisMax && !active?.isPooled &&
      !active?.hasSessionLimit
  }

  #addCleanup(): () => void {
    const [done, allowExit] = [this.cleanup.add(), this.#options.keepProcessAlive()]
    return () => {
      allowExit()
      done()
    }
  }

  #addLingering(session: ClientSession): void {
    if (!this.#lingering.has(session)) this.#lingering.set(session, Latch.makeUnsafe())
  }

  #remove(session: ClientSession): void {
    const sameTtl = this.#byTtl.get(session.ttlMillis)
    if (sameTtl?.delete(session) === true && sameTtl.size === 0) this.#byTtl.delete(session.ttlMillis)
    if (session.isLingering) return this.#addLingering(session)
    const ended = this.#lingering.get(session)
    this.#lingering.delete(session)
    return void ended?.openUnsafe()
  }
}
