/**
 * The simulated clients of the core harness. A client opens a session, renews it, and repeatedly acquires, holds and
 * releases locks. Occasionally it cancels, pauses, force-releases, ends its session, or crashes. It stops relying on
 * its locks at its local deadline; until then, the service must honor its guarantees.
 */
import { FencingToken, type SessionHash, LockName } from "../../lock/Identifiers.ts"
import type { Granted, LockReply, Deadlock, Notice } from "../../lock/LockReply.ts"
import { type Wish as Asked, wishOf } from "../../lock/Wish.ts"
import type { Holding, Holdings } from "../Holdings.ts"
import type { Rng } from "../Rng.ts"
import { drawRate, type Scenario } from "../Scenario.ts"
import { broken } from "../World.ts"
import { Lease } from "./Lease.ts"
import { type Asker, type Question, SimRequest } from "./SimRequest.ts"
import { drawTtl, drawWish, drawWithin, type SimWish } from "./SimWish.ts"
import type { Schedule } from "../Schedule.ts"
import type { SimChronicle } from "../SimChronicle.ts"
import type { ClientLink } from "./ClientLink.ts"
import type { SimNode } from "./SimNode.ts"
import type { Free } from "../../lock/LockCommand.ts"

export interface ClientContext {
  readonly scenario: Scenario
  readonly schedule: Schedule
  readonly nodes: ReadonlyArray<SimNode>
  readonly link: ClientLink
  readonly holdings: Holdings
  readonly counts: Counts
  readonly chronicle: SimChronicle
  /** Whether clock drift is within the bound of the timing guarantees. */
  readonly isPunctual: boolean
  /** Whether one of the session's locks was force-released. The session may then end before the client's deadline. */
  readonly isTakenBack: (session: SessionHash) => boolean
  readonly isClosing: () => boolean
}

type Kept = NonNullable<Asked["holding"]>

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
  #visits = 0
  readonly #holdings = new Set<Holding>()

  constructor(id: string, rng: Rng, context: ClientContext) {
    this.id = id
    this.#rng = rng
    this.#context = context
    this.#rate = drawRate(context.scenario, rng)
    this.#later(rng.next() * context.scenario.clients.thinkMillisMax, () => this.#open())
  }

  #open(): void {
    const { chronicle, counts, isClosing, scenario: { clients: { powerRate, ttlMillis } } } = this.#context
    if (isClosing()) return this.#leave()
    this.#sessions += 1
    const name = `${this.id}-${this.#sessions}`
    const lease = new Lease(name, ttlMillis, this.#now(), this.#rate, powerRate > 0 && this.#rng.chance(0.7))
    this.#ask({
      make: (request) => ({
        _tag: "OpenSession",
        request,
        session: lease.session,
        ttlMs: ttlMillis,
        label: this.id,
        ...(lease.hears && { notices: true })
      }),
      isOver: () => false,
      answered: () => {
        if (lease.deadline <= this.#now()) return this.#open()
        counts.sessions += 1
        if (chronicle.isKept) chronicle.note("session", `${this.id} opens a session of ${ttlMillis} ms`)
        this.#lease = lease
        this.#watch(lease)
        this.#renew(lease)
        this.#think(lease)
      }
    })
  }

  /** Gives up the session when the local deadline passes. */
  #watch(lease: Lease): void {
    const left = lease.deadline - this.#now()
    this.#context.schedule.after(Math.max(0.01, left), () => {
      if (lease.isOver || this.isGone) return
      if (this.#now() < lease.deadline) return this.#watch(lease)
      this.#lose(lease, "fails to renew in time")
    })
  }

  #renew(lease: Lease): void {
    this.#later(lease.ttlMillis / 3, () => {
      if (lease.isOver) return
      const sentAt = this.#now()
      const asked = lease.asks(drawTtl(this.#rng, this.#context.scenario.clients), sentAt)
      this.#ask({
        make: (request) => ({ _tag: "RenewSession", request, session: lease.session, ...asked }),
        isOver: () => lease.isOver || this.#now() > sentAt,
        answered: (reply, sent) => {
          if (this.#expired(lease, reply)) return
          lease.renewed(sent)
          if (reply._tag === "SessionRenewed" && lease.hears) {
            hear(this.#context, this.id, lease, { notices: reply.notices ?? [], sentAt: sent })
          }
        }
      })
      this.#renew(lease)
    })
  }

  /** Handles an expired session. Expiry before the client's local deadline is a violation. */
  #expired(lease: Lease, reply: LockReply): boolean {
    if (reply._tag !== "SessionExpired") return false
    const { isPunctual, isTakenBack } = this.#context
    const isEarly = !lease.isOver && !lease.isEnding && this.#now() < lease.deadline
    if (isEarly && isPunctual && !isTakenBack(lease.session)) {
      broken(`the session of ${this.id} ended ${Math.ceil(lease.deadline - this.#now())} ms before its deadline`)
    }
    this.#lose(lease, isEarly && isPunctual ? "has its session revoked" : "finds its session expired")
    return true
  }

  #lose(lease: Lease, why: string): void {
    if (lease.isOver) return
    const { chronicle, counts } = this.#context
    lease.isOver = true
    counts.losses += 1
    if (chronicle.isKept) chronicle.note("lost", `${this.id} ${why}${this.#holdings.size > 0 ? "; its locks are lost" : ""}`)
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

  #think(lease: Lease): void {
    const { isClosing, scenario: { clients } } = this.#context
    if (isClosing() || this.#rng.chance(0.04)) return this.#end(lease)
    if (this.#rng.chance(clients.pauseRate)) this.#pause(lease)
    if (this.#rng.chance(0.1)) this.#ask(meddling(this.#context, lease))
    this.#later(this.#rng.next() * clients.thinkMillisMax, () => {
      if (!lease.isOver) this.#visit(lease)
    })
  }

  #pause({ ttlMillis }: Lease): void {
    const { chronicle, counts } = this.#context
    const millis = Math.ceil(this.#rng.next() * 1.5 * ttlMillis)
    counts.pauses += 1
    if (chronicle.isKept) chronicle.note("client", `${this.id} pauses for ${millis} ms`)
    this.#pausedUntil = this.#now() + millis
  }

  #end(lease: Lease): void {
    lease.isEnding = true
    this.#ask({
      make: (request) => ({ _tag: "EndSession", request, session: lease.session }),
      isOver: () => lease.isOver,
      answered: () => {
        if (lease.isOver) return
        lease.isOver = true
        this.#later(1, () => this.#open())
      }
    })
  }

  /** Acquires a lock. Like the client library, a retry lists the locks that the client already holds. */
  #visit(lease: Lease, goOn = (): void => this.#think(lease), holding: Kept = []): void {
    const { counts, scenario: { clients } } = this.#context
    const askedAt = this.#now()
    const asked = drawWish(this.#rng, this.#context.scenario, this.#visits += 1)
    const { lock, owner } = asked
    const seq = lease.nextSeq()
    const waitsUntil = this.#now() + asked.waitMs
    let isOver = false
    const over = (): void => {
      isOver = true
      lease.close(seq)
    }
    const asking = this.#ask({
      make: (request) => ({
        _tag: "Acquire",
        request,
        lock,
        owner,
        wish: wishOf(this.#now() - askedAt < clients.patienceMillis / 2 ? asked : { ...asked, holding }),
        // The remaining wait, so that a retry does not extend the timeout.
        waitMs: Math.max(0, Math.floor(waitsUntil - this.#now())),
        ...lease.numbered(seq)
      }),
      abandon: (attempt) => (request) => (
        { _tag: "Abandon", request, lock, session: lease.session, owner, attempt }
      ),
      isOver: () => lease.isOver || isOver,
      answered: (reply, sentAt) => {
        over()
        if (lease.isOver || this.#expired(lease, reply)) return
        if (reply._tag === "Granted") return this.#granted(lease, asked, { ...reply, sentAt }, goOn)
        if (reply._tag === "Deadlock") refused(this.#context, this.id, lock, reply)
        goOn()
      }
    })
    if (clients.powerRate > 0 && this.#rng.chance(clients.powerRate)) {
      this.#later(this.#rng.next() * clients.patienceMillis, () => {
        if (!isOver && !lease.isOver) this.#ask(takingBack(this.#context, this.#rng, this.id, lock))
      })
    }
    if (!this.#rng.chance(clients.cancelRate)) return
    this.#later(this.#rng.next() * clients.waitMillisMax, () => {
      if (isOver || lease.isOver) return
      over()
      counts.hangUps += 1
      asking.hangUp()
      goOn()
    })
  }

  #granted(
    lease: Lease,
    wish: SimWish,
    { expiresInMs, holdEndsInMs, sentAt, token }: Granted & { readonly sentAt: number },
    goOn: () => void
  ): void {
    const { chronicle, counts, holdings, isClosing, scenario: { clients } } = this.#context
    const holdEnds = holdEndsInMs === undefined ? Infinity : lease.until(sentAt, holdEndsInMs)
    const until = (): number => Math.min(lease.endOf(token), holdEnds)
    counts.grants += 1
    const holding: Holding = { ...wish, client: this.id, token, until, isOver: false }
    // The grant may have expired already, but it is still the first outcome of its request.
    if (expiresInMs === 0 || until() <= this.#now()) return this.#release(lease, { ...holding, until: () => 0 }, goOn)
    this.#holdings.add(holding)
    holdings.begin(holding)
    if (chronicle.isKept) chronicle.note("grant", `${this.id} acquires ${wish.lock} with token ${token}`)
    if (this.#rng.chance(clients.vanishRate)) return this.#vanish()
    if (this.#rng.chance(clients.pauseRate)) this.#pause(lease)
    const giveBack = (): void => {
      if (lease.isOver) return
      this.#drop(holding)
      this.#release(lease, holding, goOn)
    }
    const wantsMore = clients.powerRate > 0 && this.#holdings.size === 1 && this.#rng.chance(clients.powerRate)
    this.#later(this.#rng.next() * clients.holdMillisMax, () => {
      if (!wantsMore || lease.isOver || isClosing()) return giveBack()
      this.#visit(lease, giveBack, [{ name: wish.lock, token }])
    })
  }

  #release(lease: Lease, { lock, owner, token, until }: Omit<Holding, "isOver">, goOn: () => void): void {
    const seq = lease.nextSeq()
    this.#ask({
      make: (request) => ({
        _tag: "Release",
        request,
        lock,
        owner,
        token: FencingToken.make(token),
        ...lease.numbered(seq)
      }),
      isOver: () => lease.isOver,
      answered: (reply) => {
        lease.close(seq)
        if (lease.isOver) return
        if (reply._tag === "Released") this.#context.counts.releases += 1
        else if (this.#context.isPunctual && this.#now() < until()) {
          broken(`${this.id} releases ${lock} (token ${token}) in time and gets ${reply._tag}`)
        }
        goOn()
      }
    })
  }

  #vanish(): void {
    const { chronicle, counts } = this.#context
    counts.vanished += 1
    if (chronicle.isKept) chronicle.note("client", `${this.id} crashes; its locks remain until its lease expires`)
    this.#leave()
  }

  #leave(): void {
    this.#dropAll()
    if (this.#lease) this.#lease.isOver = true
    this.isGone = true
  }

  #ask(question: Question): SimRequest {
    return new SimRequest(this.#asker, question)
  }

  readonly #now = (): number => this.#context.schedule.now

  readonly #awake = (run: () => void): void => {
    if (this.isGone) return
    const left = this.#pausedUntil - this.#now()
    if (left > 0) this.#context.schedule.after(left, () => this.#awake(run))
    else run()
  }

  readonly #later = (millis: number, run: () => void): void =>
    this.#context.schedule.after(millis / this.#rate, () => this.#awake(run))

  get #asker(): Asker {
    const { link, nodes, scenario: { clients: { patienceMillis } } } = this.#context
    return { nodes, link, rng: this.#rng, patienceMillis, now: this.#now, later: this.#later, awake: this.#awake }
  }
}

/**
 * A release of a lock that the client does not hold: another client's grant, or an expired one. It must have no effect.
 */
const meddling = ({ holdings: { latest: [lock, token] } }: ClientContext, { session }: Lease): Question => {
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
    answered: () => {}
  }
}

/** A force-release. It is never retried, because a duplicate could revoke the next holder's grant. */
const takingBack = (context: ClientContext, rng: Rng, by: string, lock: LockName): Question => {
  const { chronicle, counts, holdings, scenario: { clients } } = context
  const [latest, token] = holdings.latest
  const free: Omit<Free, "request"> = {
    _tag: "Free",
    lock,
    withinMs: drawWithin(rng, clients),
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
    answered: (reply) => {
      if (reply._tag !== "Freed" || free.dryRun === true) return
      counts.takeBacks += 1
      if (!chronicle.isKept) return
      const from = holdings.holdersOf(lock).join(" and ") || "its holders"
      chronicle.note("notice", `${by} force-releases ${lock} from ${from} within ${reply.endsInMs} ms`)
    }
  }
}


/** Records the revocation notices in a renewal response. */
const hear = (
  { chronicle, counts }: ClientContext,
  client: string,
  lease: Lease,
  { notices, sentAt }: { readonly notices: ReadonlyArray<Notice>; readonly sentAt: number }
): void => {
  for (const notice of notices) {
    if (!lease.noticed(notice, sentAt)) continue
    const { by, endsInMs, lock, token } = notice
    counts.notices += 1
    const words = `${client} has ${endsInMs} ms to release ${lock} (token ${token}), revoked by ${by}`
    if (chronicle.isKept) chronicle.note("notice", words)
  }
}

const refused = (
  { chronicle, counts }: ClientContext,
  client: string,
  lock: LockName,
  { circle }: Deadlock
): void => {
  counts.deadlocks += 1
  const steps = circle.map(({ label, name, token }) => `${label} ${token === null ? "waits for" : "holds"} ${name}`)
  if (chronicle.isKept) chronicle.note("deadlock", `${client} would deadlock on ${lock}: ${steps.join(", ")}`)
}

export class Counts {
  sessions = 0
  grants = 0
  releases = 0
  hangUps = 0
  losses = 0
  vanished = 0
  pauses = 0
  /** Force-releases, revocation notices received, and deadlocks detected. */
  takeBacks = 0
  notices = 0
  deadlocks = 0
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
    this.#context.schedule.after(thinkMillisMax, () => this.begin())
  }

  close(): void {
    this.#isClosing = true
  }

  get haveLeft(): boolean {
    return this.#all.every(({ isGone }) => isGone)
  }
}
