/**
 * The invariants of a random run, checked against each sample of the client and the cluster.
 *
 * The safety checks compare a lower bound of one time with an upper bound of another, so they hold at any speed. The
 * liveness checks count only [healthy time](./Disruptions.ts).
 *
 * - Leases: a lock that the client reports as held is held in the cluster with that token, unless the operator has
 *   ended it. The client's remaining lease, less the duration of the sample, is shorter than the cluster's by the
 *   margin for clock drift.
 * - Losses: a loss is permanent and is reported. Only the operator ends a lease early. An expiry needs an option of the
 *   lock, or a fault or measured pause in the preceding TTL and reaction time.
 * - Results: each error is possible for the options of its call. No wait or minimum hold ends early.
 * - Progress: renewals, grants, revocations, cancellations and releases take at most the reaction time. On a stream, a
 *   revocation does not wait for the next renewal, even after a reconnect. Cancellations do not keep timing out.
 * - Cleanup: after the last call, and before the client closes, nothing stays held or queued, not even a permit.
 */
import type { Holder } from "../../../../src/api/Holder.ts"
import type { LockView } from "../../../../src/api/LockEndpoints.ts"
import type { Lease, Transport } from "../../../support/adapters/Adapter.ts"
import type { Disruptions } from "./Disruptions.ts"
import type { History, Job } from "./History.ts"

/** The results of three consecutive reads, and the times around them. */
export interface Sample {
  readonly startedAt: number
  readonly leases: ReadonlyArray<Lease>
  readonly leasesReadAt: number
  readonly locks: ReadonlyArray<Pick<LockView, "holders" | "name" | "queueLength">>
  readonly locksReadAt: number
  readonly laterLeases: ReadonlyArray<Lease>
}

/** What earlier samples have shown about a job. */
interface Observations {
  /** A lower bound of the time until which the client has promised the lock. */
  leaseEndsAt: number
  /** A lower bound of the time of the grant. */
  ungrantedAt: number
  /** When a lock of the job last had a queue. */
  queuedAt: number
  lostAt?: number
  isDone?: true
}

/** Allows for clocks that are rounded or cached. */
const toleranceMillis = 25

/** The healthy time in which a client must react to anything. */
const reactionMillis = 3_000

/** A client relies on this fraction of a lease. The rest allows for clock drift. */
const usableFraction = 0.9

const ttlMillisMin = 1_000

/** A longer lease is rarely renewed during a job, so its samples show little. */
const conclusiveTtlMillisMax = 15_000

/** A canceled call that cannot leave the queue returns after half a second anyway. */
const cancelTimeoutMillis = 500
const cancelTimeoutsMax = 5

/** The errors of an acquire that has reached its deadline without a definite response. */
const outageErrors = new Set(["unavailable", "outcome-unknown", "no-leader", "overloaded", "session-expired"])

export class Checker {
  readonly #history: History
  readonly #disruptions: Disruptions
  readonly #transport: Transport
  readonly #observations = new Map<Job, Observations>()
  readonly #tokens = new Set<number>()
  #consecutiveCancelTimeouts = 0

  constructor(history: History, disruptions: Disruptions, transport: Transport) {
    this.#history = history
    this.#disruptions = disruptions
    this.#transport = transport
  }

  /** Throws at the first violation. */
  check(sample: Sample): void {
    const holders = Map.groupBy(sample.locks.flatMap((lock) => lock.holders), ({ value }) => value)
    for (const [id, job] of this.#history.jobs) {
      const own = holders.get(id) ?? []
      const holder = own.find(({ token }) => token === job.grant?.token)
      if (job.doneAt !== undefined) {
        if (!this.#seen(job).isDone) this.#checkResult(job, job.doneAt)
        this.#checkMinimumHold(job, holder, sample)
        for (const left of own) this.#checkLeftover(job, job.doneAt, left, sample)
      } else if (job.stoppedAt !== undefined) this.#due(job, job.stoppedAt, sample, "the call does not return")
      else if (job.grant === undefined) this.#checkWaiter(job, own, sample)
      else this.#checkHolder(job, job.grant.token, holder, sample)
    }
  }

  #checkWaiter(job: Job, own: ReadonlyArray<Holder>, sample: Sample): void {
    const [seen, { also = [], name, waitMs = Infinity }] = [this.#seen(job), job.options]
    if (own.length === 0) seen.ungrantedAt = Math.max(seen.ungrantedAt, sample.leasesReadAt)
    if (sample.locks.some((lock) => [name, ...also].includes(lock.name) && lock.queueLength > 0)) {
      seen.queuedAt = sample.locksReadAt
    }
    this.#due(job, seen.queuedAt, sample, "the acquire is neither queued nor granted")
    this.#due(job, job.startedAt + waitMs, sample, "the wait exceeds its limit")
  }

  #checkHolder(job: Job, token: number, holder: Holder | undefined, sample: Sample): void {
    const seen = this.#seen(job)
    // An inner block has a lease too, which it may have released.
    const leases = sample.leases.filter((each) => each.token === token)
    const lease = leases.find(({ held }) => held) ?? leases[0]
    if (lease === undefined) return
    if (lease.held) {
      if (seen.lostAt !== undefined) this.#fail(job, "a lost lock is held again")
      seen.leaseEndsAt = Math.max(seen.leaseEndsAt, sample.startedAt + lease.remainingMs)
      if (sample.laterLeases.some((each) => each.token === token && each.held)) {
        this.#compareLeases(job, lease, holder, sample)
      }
      this.#checkRenewal(job, lease, sample)
      this.#checkRevocations(job, token, sample)
    } else {
      if (seen.lostAt === undefined) this.#checkLoss(job, seen.lostAt = sample.leasesReadAt)
      if (job.lossReason === undefined) this.#due(job, seen.lostAt, sample, "the work is not notified of the loss")
    }
    if (holder !== undefined) this.#checkOptions(job, holder)
    else if (!this.#isRevoked(job) && sample.locksReadAt < seen.leaseEndsAt + marginOf(job) - toleranceMillis) {
      this.#fail(job, "the lock was released while the work was running")
    }
  }

  /** The client has reported the lock as held both before and after the cluster was read. */
  #compareLeases(job: Job, { remainingMs, token }: Lease, holder: Holder | undefined, sample: Sample): void {
    const endedAt = this.#endedByOperatorAt(job, token)
    if (endedAt !== undefined) {
      const excess = sample.startedAt + remainingMs - (endedAt + job.options.ttlMs * usableFraction)
      if (excess > toleranceMillis) this.#fail(job, "the lease was extended after the grant had ended")
      return
    }
    if (holder === undefined) this.#fail(job, "the client holds a lock that the cluster does not")
    const elapsed = sample.locksReadAt - sample.startedAt
    const left = Math.floor(remainingMs - elapsed)
    const margin = Math.floor(this.#isFreed(job) ? left * (1 - usableFraction) : marginOf(job))
    if (left + margin > holder.expiresInMs + toleranceMillis) {
      const lengths = `${left} ms and a margin of ${margin} ms, against ${holder.expiresInMs} ms`
      this.#fail(job, `the client's lease is longer than the cluster's: ${lengths}`)
    }
    if (job.options.ttlMs > conclusiveTtlMillisMax) return
    // A sample cannot reveal an error that is smaller than its own duration.
    const isOnTransport = this.#transport === "http" || this.#history.httpAt < sample.startedAt - 1_000
    const isConclusive = elapsed < job.options.ttlMs / 10 && left > 0 && isOnTransport
    this.#history.count(isConclusive ? "conclusive samples" : "inconclusive samples")
  }

  #checkOptions(job: Job, { expiresInMs, holdEndsInMs = Infinity, kept, mode }: Holder): void {
    const { maxHoldMs = Infinity, shared = false, ttlMs } = job.options
    if (kept || expiresInMs > ttlMs || holdEndsInMs > maxHoldMs || shared !== (mode === "shared")) {
      this.#fail(job, `the grant has other options: ${JSON.stringify({ expiresInMs, holdEndsInMs, kept, mode })}`)
    }
  }

  /** A lease with a TTL under 6 s can expire before its renewal is overdue. `#checkLoss` covers those leases. */
  #checkRenewal(job: Job, { remainingMs }: Lease, sample: Sample): void {
    const { maxHoldMs, progressMs, ttlMs } = job.options
    const age = ttlMs * usableFraction - remainingMs
    if (progressMs !== undefined) {
      const stalledMillis = this.#disruptions.healthyMillis(job.grant!.at + progressMs, sample.startedAt - age)
      if (stalledMillis > 500) this.#fail(job, "the lease was renewed without progress")
    } else if (maxHoldMs === undefined && !this.#isFreed(job)) {
      this.#due(job, sample.leasesReadAt - age + ttlMs / 3, sample, "the lease is not renewed")
    }
  }

  #checkRevocations(job: Job, held: number, sample: Sample): void {
    const { maxHoldMs, progressMs, ttlMs } = job.options
    // Stalled work is not renewed, and a grace period that outlasts the maximum hold causes no notice.
    if (progressMs !== undefined || maxHoldMs !== undefined) return
    for (const { confirmedAt, token, withinMs } of job.revocations) {
      if (token !== held || confirmedAt === undefined || (withinMs > 0 && job.hasNotice)) continue
      // Without a stream, the next renewal delivers the notice.
      const streamingSince = this.#transport === "http" ? Infinity : Math.max(confirmedAt, this.#history.httpAt)
      const dueAt = Math.max(job.grant!.at, Math.min(streamingSince, confirmedAt + ttlMs / 3))
      this.#due(job, dueAt, sample, "the revocation does not reach the holder")
    }
  }

  /** `lostAt` is an upper bound. An expiry fails only after a TTL and the reaction time without any disruption. */
  #checkLoss(job: Job, lostAt: number): void {
    const { also, maxHoldMs = Infinity, progressMs, ttlMs } = job.options
    // The lease of a further lock is not sampled.
    if (this.#isRevoked(job) || also !== undefined) return
    if (lostAt < this.#seen(job).leaseEndsAt - toleranceMillis) {
      this.#fail(job, "the lock was lost before its lease ended")
    }
    const hasReachedLimit = progressMs !== undefined || lostAt > job.startedAt + maxHoldMs / 2
    if (!hasReachedLimit && this.#isUndisturbed(Math.max(job.startedAt, lostAt - ttlMs), lostAt)) {
      this.#fail(job, "no fault, pause or force-release explains the loss")
    }
  }

  #checkResult(job: Job, doneAt: number): void {
    const [seen, { error, grant, lossReason, options, revocations }] = [this.#seen(job), job]
    seen.isDone = true
    this.#history.count(lossReason ?? error ?? "released")
    if (grant === undefined) {
      if (!this.#mayEndUngranted(job, doneAt)) this.#fail(job, `nothing explains the result ${error}`)
      if (error === "cancelled" && job.sessions.size > 0) this.#checkCancellation(job, job.stoppedAt!, doneAt)
      return
    }
    if (this.#tokens.has(grant.token)) this.#fail(job, "two calls got the same token")
    this.#tokens.add(grant.token)
    if (job.inner !== undefined) this.#checkInnerBlock(job, job.inner)
    if (job.hasNotice && revocations.length === 0) this.#fail(job, "the holder got a notice without a force-release")
    const isPossible: Readonly<Record<string, boolean>> = {
      "expired": true,
      "freed": revocations.length > 0,
      "max-hold": options.maxHoldMs !== undefined,
      "no-progress": options.progressMs !== undefined,
      "session-ended": true
    }
    if (lossReason !== undefined && !isPossible[lossReason]) this.#fail(job, `the loss has the reason ${lossReason}`)
    if (error === "lock-lost") {
      if (seen.lostAt === undefined) this.#checkLoss(job, doneAt)
    } else if (error !== null || lossReason !== undefined || seen.lostAt !== undefined) {
      this.#fail(job, `the work ends with the wrong result ${error}`)
    }
  }

  /** The outer work outlasts the inner block, so `#checkHolder` detects a premature release. */
  #checkInnerBlock(job: Job, { error, token }: NonNullable<Job["inner"]>): void {
    if (token !== undefined && token !== job.grant?.token) this.#fail(job, "the inner block got another token")
    const isPossible = error === null ? token !== undefined : error === "lock-lost" && job.error === "lock-lost"
    if (!isPossible) this.#fail(job, `the inner block ends with the wrong result ${error}`)
    if (token !== undefined) this.#history.count("reentered")
  }

  /** The timeout is too short for a limit on a single call, so only an unbroken series of timeouts is a violation. */
  #checkCancellation(job: Job, stoppedAt: number, doneAt: number): void {
    if (doneAt - stoppedAt < cancelTimeoutMillis - toleranceMillis) this.#consecutiveCancelTimeouts = 0
    else if (this.#isHealthy(stoppedAt, doneAt) && ++this.#consecutiveCancelTimeouts > cancelTimeoutsMax) {
      this.#fail(job, "canceled calls time out instead of leaving the queue")
    }
  }

  #mayEndUngranted(job: Job, doneAt: number): boolean {
    const { error, options: { also, name, waitMs = Infinity }, startedAt, stoppedAt } = job
    // A grant can overtake the cancellation.
    if (error === "cancelled" || error === null) return stoppedAt !== undefined
    const isDisturbed = this.#isRevoked(job) || !this.#isUndisturbed(startedAt, doneAt)
    const isBlocked = isDisturbed || name.includes("contended/") || this.#mayBlockItself(job)
    if (error === "lock-held") return waitMs === 0 && isBlocked
    if (error === "wait-timeout") return waitMs > 0 && doneAt >= startedAt + waitMs - toleranceMillis
    if (error === "lock-lost") return isDisturbed || also !== undefined
    // An acquire in a reused session may wait for a renewal, and reports its rejection.
    if (this.#isForbidden(job)) return true
    if (!outageErrors.has(error!)) return false
    // Delays that are too short to count as pauses can use up a short wait.
    if (waitMs > 0 && waitMs < 1_000) return true
    // In Go, the error of a canceled call also matches the latest failure.
    return (waitMs < Infinity || stoppedAt !== undefined) && isDisturbed
  }

  /** Whether a 4xx response of the proxy can have arrived during the job. A disruption can delay an earlier one. */
  #isForbidden({ sessions, startedAt }: Job): boolean {
    return [...sessions].some((session) => {
      const sentAt = this.#history.forbiddenAt.get(session)
      return sentAt !== undefined && this.#disruptions.healthyMillis(sentAt, startedAt) === 0
    })
  }

  /** Whether an earlier job of the same lock may still have been cleaning up in the background. */
  #mayBlockItself({ options, startedAt }: Job): boolean {
    return [...this.#history.jobs.values()].some(({ doneAt = Infinity, error, options: { name } }) =>
      name === options.name && error !== null && doneAt <= startedAt && doneAt > startedAt - reactionMillis
    )
  }

  #checkMinimumHold(job: Job, holder: Holder | undefined, { locksReadAt }: Sample): void {
    const { atLeastMs } = job.options
    if (atLeastMs === undefined || job.grant === undefined || job.error !== null || this.#isRevoked(job)) return
    const { leaseEndsAt, ungrantedAt } = this.#seen(job)
    const keepUntil = ungrantedAt + atLeastMs - toleranceMillis
    // If the request for the minimum hold does not reach the cluster, the lock expires with its lease.
    const endsEarly = holder === undefined
      ? locksReadAt < Math.min(keepUntil, leaseEndsAt)
      : holder.kept && locksReadAt + holder.expiresInMs < keepUntil
    if (endsEarly) this.#fail(job, "the lock is not kept for its minimum hold")
  }

  #checkLeftover(job: Job, doneAt: number, { expiresInMs, kept }: Holder, sample: Sample): void {
    const { grant, options: { atLeastMs, ttlMs }, stoppedAt } = job
    if (atLeastMs === undefined || !kept) {
      // If the request for a minimum hold fails, the lock is left to expire.
      return this.#due(job, doneAt + (atLeastMs === undefined ? 0 : ttlMs), sample, "a lock is held without an owner")
    }
    const keptMillisMax = Math.max(ttlMillisMin, atLeastMs - (grant ? stoppedAt! - grant.at : 0))
    if (expiresInMs > keptMillisMax + toleranceMillis) this.#fail(job, "the lock is kept beyond its minimum hold")
  }

  /** Returns an upper bound of when the operator ended a grant without waiting for its lease, if the operator did. */
  #endedByOperatorAt({ revocations }: Job, token: number): number | undefined {
    const { endedSessions, sessionByToken } = this.#history
    const immediate = revocations.find((each) => each.token === token && each.withinMs === 0)
    return immediate ? immediate.confirmedAt ?? Infinity : endedSessions.get(sessionByToken.get(token)!)
  }

  /** Returns the session of the job's grant, unless the job has no grant or several locks. */
  #sessionOf({ grant, options }: Job): string | undefined {
    return grant && !options.also ? this.#history.sessionByToken.get(grant.token) : undefined
  }

  /** A client with one lock per session may also apply the notice for an undelivered grant of the same session. */
  #isFreed(job: Job): boolean {
    const session = this.#sessionOf(job)
    return job.revocations.some(({ token }) =>
      session === undefined || token === job.grant?.token || this.#history.sessionByNotice.get(token) === session
    )
  }

  #isRevoked(job: Job): boolean {
    const session = this.#sessionOf(job)
    const sessions = session === undefined ? [...job.sessions] : [session]
    return this.#isFreed(job) || sessions.some((each) => this.#history.endedSessions.has(each))
  }

  #isHealthy(from: number, to: number): boolean {
    return this.#disruptions.healthyMillis(from, to) > to - from - 1
  }

  /** Whether a period was healthy, and so was the time before it in which the client had to recover. */
  #isUndisturbed(from: number, to: number): boolean {
    return this.#isHealthy(from - reactionMillis, to)
  }

  /** Fails if the client has had enough healthy time since `dueAt` to do what the sample shows it has not done. */
  #due(job: Job, dueAt: number, { startedAt }: Sample, violation: string): void {
    if (startedAt - dueAt > reactionMillis && this.#disruptions.healthyMillis(dueAt, startedAt) > reactionMillis) {
      this.#fail(job, violation)
    }
  }

  #seen(job: Job): Observations {
    const seen = this.#observations.get(job) ??
      { leaseEndsAt: -Infinity, ungrantedAt: job.startedAt, queuedAt: job.startedAt }
    this.#observations.set(job, seen)
    return seen
  }

  #fail(job: Job, violation: string): never {
    this.#history.log(null, "the check fails")
    throw new Error(`${violation}\n${JSON.stringify(job.options)}\n${this.#history.timelineOf(job)}`)
  }
}

/** The time by which the client's lease must end before the cluster's. */
const marginOf = ({ options: { maxHoldMs = Infinity, ttlMs } }: Job): number =>
  Math.min(ttlMs, maxHoldMs) * (1 - usableFraction)
