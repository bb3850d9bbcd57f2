/**
 * The clients of the Raft core simulation. A client opens a session, renews it, and repeatedly acquires, holds and
 * releases locks. Occasionally it cancels, pauses, force-releases, ends its session, or crashes. A client relies on its
 * locks until its local deadline, so the service must honor its guarantees until then.
 */
import { type AcquireParams, acquireParamsOf } from "../../lock/AcquireParams.ts"
import { FencingToken, LockName, type SessionHash } from "../../lock/Identifiers.ts"
import type { Free } from "../../lock/LockCommand.ts"
import type { Deadlock, Granted, LockReply, Notice } from "../../lock/LockReply.ts"
import type { Holding, Holdings } from "../MutualExclusionChecker.ts"
import type { Rng } from "../Rng.ts"
import { drawRate, type Scenario } from "../Scenario.ts"
import type { SimRecorder } from "../SimRecorder.ts"
import type { Scheduler } from "../VirtualTimeScheduler.ts"
import { fail } from "../World.ts"
import { Lease } from "./ClientLease.ts"
import type { ClientNetwork } from "./ClientNetwork.ts"
import type { SimNode } from "./SimNode.ts"
import { type RequestContext, type RequestSpec, SimRequest } from "./SimRequest.ts"
import { type AcquireSpec, drawAcquire, drawGraceMillis, drawTtl, withRunKey } from "./Workload.ts"

export interface ClientContext {
  readonly scenario: Scenario
  readonly scheduler: Scheduler
  readonly nodes: ReadonlyArray<SimNode>
  readonly link: ClientNetwork
  readonly holdings: Holdings
  readonly counts: Counts
  readonly recorder: SimRecorder
  /** Whether clock drift is within the bound of the timing guarantees. */
  readonly isDriftBounded: boolean
  /** Whether one of the session's locks was force-released. The session may then end before the client's deadline. */
  readonly wasForceReleased: (session: SessionHash) => boolean
  readonly isClosing: () => boolean
}

type HeldLocks = NonNullable<AcquireParams["holding"]>

export class SimClient {
  readonly id: string
  /** The client has crashed or finished. */
  isGone = false
  readonly #context: ClientContext
  readonly #rng: Rng
  readonly #rate: number
  #pausedUntil = 0
  #lease: Lease | undefined
  #sessions = 0
  #acquires = 0
  readonly #holdings = new Set<Holding>()

  constructor(id: string, rng: Rng, context: ClientContext) {
    this.id = id
    this.#rng = rng
    this.#context = context
    this.#rate = drawRate(context.scenario, rng)
    this.#later(rng.next() * context.scenario.clients.thinkMillisMax, () => this.#open())
  }

  #open(): void {
    const { recorder, counts, isClosing, scenario: { clients: { powerRate, ttlMillis } } } = this.#context
    if (isClosing()) return this.#leave()
    this.#sessions += 1
    const name = `${this.id}-${this.#sessions}`
    const lease = new Lease(name, ttlMillis, this.#now(), this.#rate, powerRate > 0 && this.#rng.chance(0.7))
    this.#request({
      make: (request) => ({
        _tag: "OpenSession",
        request,
        session: lease.session,
        ttlMs: ttlMillis,
        label: this.id,
        ...(lease.receivesNotices && { notices: true })
      }),
      isOver: () => false,
      onResponse: () => {
        if (lease.deadline <= this.#now()) return this.#open()
        counts.sessions += 1
        if (recorder.isEnabled) recorder.note("session", `${this.id} opens a session of ${ttlMillis} ms`)
        this.#lease = lease
        this.#watch(lease)
        this.#renew(lease)
        this.#idle(lease)
      }
    })
  }

  /** Gives up the session when the local deadline passes. */
  #watch(lease: Lease): void {
    const left = lease.deadline - this.#now()
    this.#context.scheduler.after(Math.max(0.01, left), () => {
      if (lease.isOver || this.isGone) return
      if (this.#now() < lease.deadline) return this.#watch(lease)
      this.#lose(lease, "fails to renew in time")
    })
  }

  #renew(lease: Lease): void {
    this.#later(lease.ttlMillis / 3, () => {
      if (lease.isOver) return
      const sentAt = this.#now()
      const requested = lease.requestTtl(drawTtl(this.#rng, this.#context.scenario.clients), sentAt)
      this.#request({
        make: (request) => ({ _tag: "RenewSession", request, session: lease.session, ...requested }),
        isOver: () => lease.isOver || this.#now() > sentAt,
        onResponse: (reply, sent) => {
          if (this.#expired(lease, reply)) return
          lease.renewed(sent)
          if (reply._tag === "SessionRenewed" && lease.receivesNotices) {
            recordNotices(this.#context, this.id, lease, { notices: reply.notices ?? [], sentAt: sent })
          }
        }
      })
      this.#renew(lease)
    })
  }

  /** Handles an expired session. Expiry before the client's local deadline is a violation. */
  #expired(lease: Lease, reply: LockReply): boolean {
    if (reply._tag !== "SessionExpired") return false
    const { isDriftBounded, wasForceReleased } = this.#context
    const isEarly = !lease.isOver && !lease.isEnding && this.#now() < lease.deadline
    if (isEarly && isDriftBounded && !wasForceReleased(lease.session)) {
      fail(`the session of ${this.id} ended ${Math.ceil(lease.deadline - this.#now())} ms before its deadline`)
    }
    this.#lose(lease, isEarly && isDriftBounded ? "has its session revoked" : "finds its session expired")
    return true
  }

  #lose(lease: Lease, why: string): void {
    if (lease.isOver) return
    const { recorder, counts } = this.#context
    lease.isOver = true
    counts.losses += 1
    if (recorder.isEnabled) {
      recorder.note("lost", `${this.id} ${why}${this.#holdings.size > 0 ? "; its locks are lost" : ""}`)
    }
    this.#dropAll()
    this.#later(1, () => this.#open())
  }

  #dropAll(): void {
    for (const holding of this.#holdings) this.#drop(holding)
  }

  #drop(holding: Holding): void {
    holding.isOver = true
    this.#holdings.delete(holding)
  }

  #idle(lease: Lease): void {
    const { isClosing, scenario: { clients } } = this.#context
    if (isClosing() || this.#rng.chance(0.04)) return this.#end(lease)
    if (this.#rng.chance(clients.pauseRate)) this.#pause(lease)
    if (this.#rng.chance(0.1)) this.#request(bogusRelease(this.#context, lease))
    this.#later(this.#rng.next() * clients.thinkMillisMax, () => {
      if (!lease.isOver) this.#acquire(lease)
    })
  }

  #pause({ ttlMillis }: Lease): void {
    const { recorder, counts } = this.#context
    const millis = Math.ceil(this.#rng.next() * 1.5 * ttlMillis)
    counts.pauses += 1
    if (recorder.isEnabled) recorder.note("client", `${this.id} pauses for ${millis} ms`)
    this.#pausedUntil = this.#now() + millis
  }

  #end(lease: Lease): void {
    lease.isEnding = true
    this.#request({
      make: (request) => ({ _tag: "EndSession", request, session: lease.session }),
      isOver: () => lease.isOver,
      onResponse: () => {
        if (lease.isOver) return
        lease.isOver = true
        this.#later(1, () => this.#open())
      }
    })
  }

  /** Acquires a lock. Like the client library, a retry lists the locks that the client already holds. */
  #acquire(lease: Lease, next = (): void => this.#idle(lease), holding: HeldLocks = []): void {
    const { counts, scenario, scenario: { clients } } = this.#context
    const [requestedAt, count] = [this.#now(), this.#acquires += 1]
    const requested = withRunKey(drawAcquire(this.#rng, scenario, count), scenario.seed, count)
    const { lock, owner } = requested
    const seq = lease.nextSeq()
    const waitsUntil = this.#now() + requested.waitMs
    let isOver = false
    const over = (): void => {
      isOver = true
      lease.close(seq)
    }
    const pending = this.#request({
      make: (request) => ({
        _tag: "Acquire",
        request,
        lock,
        owner,
        params: acquireParamsOf(
          this.#now() - requestedAt < clients.timeoutMillis / 2 ? requested : { ...requested, holding }
        ),
        // The remaining wait, so that a retry does not extend the timeout.
        waitMs: Math.max(0, Math.floor(waitsUntil - this.#now())),
        ...lease.numbered(seq)
      }),
      abandon: (attempt) => (request) => (
        { _tag: "Abandon", request, lock, session: lease.session, owner, attempt }
      ),
      isOver: () => lease.isOver || isOver,
      onResponse: (reply, sentAt) => {
        over()
        if (lease.isOver || this.#expired(lease, reply)) return
        if (reply._tag === "Granted") return this.#granted(lease, requested, { ...reply, sentAt }, next)
        if (reply._tag === "AlreadyDone") counts.skips += 1
        if (reply._tag === "Deadlock") recordDeadlock(this.#context, this.id, lock, reply)
        next()
      }
    })
    if (clients.powerRate > 0 && this.#rng.chance(clients.powerRate)) {
      this.#later(this.#rng.next() * clients.timeoutMillis, () => {
        if (!isOver && !lease.isOver) this.#request(forceRelease(this.#context, this.#rng, this.id, lock))
      })
    }
    if (!this.#rng.chance(clients.cancelRate)) return
    this.#later(this.#rng.next() * clients.waitMillisMax, () => {
      if (isOver || lease.isOver) return
      over()
      counts.cancellations += 1
      pending.cancel()
      next()
    })
  }

  #granted(
    lease: Lease,
    params: AcquireSpec,
    { expiresInMs, holdEndsInMs, sentAt, token }: Granted & { readonly sentAt: number },
    next: () => void
  ): void {
    const { recorder, counts, holdings, isClosing, scenario: { clients } } = this.#context
    const holdEnds = holdEndsInMs === undefined ? Infinity : lease.until(sentAt, holdEndsInMs)
    const until = (): number => Math.min(lease.endOf(token), holdEnds)
    counts.grants += 1
    const holding: Holding = { ...params, client: this.id, token, until, isOver: false }
    // The grant may have expired already, but it is still the first outcome of its request.
    if (expiresInMs === 0 || until() <= this.#now()) return this.#release(lease, { ...holding, until: () => 0 }, next)
    this.#holdings.add(holding)
    holdings.begin(holding)
    if (recorder.isEnabled) recorder.note("grant", `${this.id} acquires ${params.lock} with token ${token}`)
    if (this.#rng.chance(clients.vanishRate)) return this.#crash()
    if (this.#rng.chance(clients.pauseRate)) this.#pause(lease)
    const release = (): void => {
      if (lease.isOver) return
      this.#drop(holding)
      // The work of one run in four fails.
      this.#release(lease, holding, next, params.runKey !== undefined && token % 4 !== 0)
    }
    const wantsMore = clients.powerRate > 0 && this.#holdings.size === 1 && this.#rng.chance(clients.powerRate)
    this.#later(this.#rng.next() * clients.holdMillisMax, () => {
      if (!wantsMore || lease.isOver || isClosing()) return release()
      this.#acquire(lease, release, [{ name: params.lock, token }])
    })
  }

  #release(
    lease: Lease,
    { lock, owner, token, until }: Omit<Holding, "isOver">,
    next: () => void,
    completes = false
  ): void {
    const seq = lease.nextSeq()
    this.#request({
      make: (request) => ({
        _tag: "Release",
        request,
        lock,
        owner,
        token: FencingToken.make(token),
        ...(completes && { complete: true }),
        ...lease.numbered(seq)
      }),
      isOver: () => lease.isOver,
      onResponse: (reply) => {
        lease.close(seq)
        if (lease.isOver) return
        if (reply._tag === "Released") this.#context.counts.releases += 1
        else if (this.#context.isDriftBounded && this.#now() < until()) {
          fail(`${this.id} releases ${lock} (token ${token}) in time and gets ${reply._tag}`)
        }
        next()
      }
    })
  }

  #crash(): void {
    const { recorder, counts } = this.#context
    counts.clientCrashes += 1
    if (recorder.isEnabled) recorder.note("client", `${this.id} crashes; its locks remain until its lease expires`)
    this.#leave()
  }

  #leave(): void {
    this.#dropAll()
    if (this.#lease) this.#lease.isOver = true
    this.isGone = true
  }

  #request(spec: RequestSpec): SimRequest {
    return new SimRequest(this.#requestContext, spec)
  }

  readonly #now = (): number => this.#context.scheduler.now

  readonly #whenRunning = (run: () => void): void => {
    if (this.isGone) return
    const left = this.#pausedUntil - this.#now()
    if (left > 0) this.#context.scheduler.after(left, () => this.#whenRunning(run))
    else run()
  }

  readonly #later = (millis: number, run: () => void): void =>
    this.#context.scheduler.after(millis / this.#rate, () => this.#whenRunning(run))

  get #requestContext(): RequestContext {
    const { link, nodes, scenario: { clients: { timeoutMillis } } } = this.#context
    return {
      nodes,
      link,
      rng: this.#rng,
      timeoutMillis,
      now: this.#now,
      later: this.#later,
      whenRunning: this.#whenRunning
    }
  }
}

/**
 * Builds a release request for a grant that has expired or belongs to another client. The request must have no effect.
 */
const bogusRelease = ({ holdings: { latest: [lock, token] } }: ClientContext, { session }: Lease): RequestSpec => {
  let attempts = 0
  return {
    make: (request) => ({
      _tag: "Release",
      request,
      session,
      lock: LockName.make(lock ?? "lock1"),
      token: FencingToken.make(token)
    }),
    isOver: () => lock === undefined || (attempts += 1) > 1,
    onResponse: () => {}
  }
}

/** Builds a force-release request. It is never retried, because a duplicate could revoke the next holder's grant. */
const forceRelease = (context: ClientContext, rng: Rng, by: string, lock: LockName): RequestSpec => {
  const { recorder, counts, holdings, scenario: { clients } } = context
  const [latest, token] = holdings.latest
  const free: Omit<Free, "request"> = {
    _tag: "Free",
    lock,
    withinMs: drawGraceMillis(rng, clients),
    by,
    ...(latest === lock && rng.chance(0.5) ? { token: FencingToken.make(token) } : {}),
    ...(rng.chance(0.3) ? { reason: "it is needed" } : {}),
    ...(rng.chance(0.2) ? { wholeSession: true } : {}),
    ...(rng.chance(0.1) ? { dryRun: true } : {})
  }
  let attempts = 0
  return {
    make: (request) => ({ ...free, request }),
    isOver: () => (attempts += 1) > 1,
    onResponse: (reply) => {
      if (reply._tag !== "Freed" || free.dryRun === true) return
      counts.forceReleases += 1
      if (!recorder.isEnabled) return
      const from = holdings.holdersOf(lock).join(" and ") || "its holders"
      recorder.note("notice", `${by} force-releases ${lock} from ${from} within ${reply.endsInMs} ms`)
    }
  }
}

/** Records the revocation notices in a renewal response. */
const recordNotices = (
  { recorder, counts }: ClientContext,
  client: string,
  lease: Lease,
  { notices, sentAt }: { readonly notices: ReadonlyArray<Notice>; readonly sentAt: number }
): void => {
  for (const notice of notices) {
    if (!lease.noticed(notice, sentAt)) continue
    const { by, endsInMs, lock, token } = notice
    counts.notices += 1
    const text = `${client} has ${endsInMs} ms to release ${lock} (token ${token}), revoked by ${by}`
    if (recorder.isEnabled) recorder.note("notice", text)
  }
}

const recordDeadlock = (
  { recorder, counts }: ClientContext,
  client: string,
  lock: LockName,
  { circle }: Deadlock
): void => {
  counts.deadlocks += 1
  const steps = circle.map(({ label, name, token }) => `${label} ${token === null ? "waits for" : "holds"} ${name}`)
  if (recorder.isEnabled) recorder.note("deadlock", `${client} would deadlock on ${lock}: ${steps.join(", ")}`)
}

export class Counts {
  sessions = 0
  grants = 0
  releases = 0
  cancellations = 0
  losses = 0
  clientCrashes = 0
  pauses = 0
  /** Force-releases, revocation notices received, and deadlocks detected. */
  forceReleases = 0
  notices = 0
  deadlocks = 0
  /** Acquires whose run key was already complete. */
  skips = 0
}

/** All clients of a run. A crashed client is replaced. After `close`, each client finishes its work and exits. */
export class SimClients {
  readonly #context: ClientContext
  readonly #rng: Rng
  #all: ReadonlyArray<SimClient> = []
  #count = 0
  #isClosing = false

  constructor(context: Omit<ClientContext, "isClosing">, rng: Rng) {
    this.#context = { ...context, isClosing: () => this.#isClosing }
    this.#rng = rng
  }

  begin(): void {
    const { count, thinkMillisMax } = this.#context.scenario.clients
    if (count === 0 || this.#isClosing) return
    this.#all = this.#all.filter(({ isGone }) => !isGone)
    while (this.#all.length < count) {
      this.#count += 1
      this.#all = [...this.#all, new SimClient(`client${this.#count}`, this.#rng.fork(), this.#context)]
    }
    this.#context.scheduler.after(thinkMillisMax, () => this.begin())
  }

  close(): void {
    this.#isClosing = true
  }

  get haveLeft(): boolean {
    return this.#all.every(({ isGone }) => isGone)
  }
}
