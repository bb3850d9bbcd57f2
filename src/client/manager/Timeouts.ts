/**
 * The part of the connection manager that decides how long a response may take. The timeouts adapt to the client's
 * activity, its leases and its backlog, and grow after each switch, so that a fleet does not add to an overload.
 */
import type { Connection } from "./Connection.ts"
import { clamp, constants, divide, never } from "./Constants.ts"
import type { Load } from "./Events.ts"

/** The current state of the manager. */
interface Manager {
  readonly now: () => number
  readonly load: () => Load
  readonly active: () => Connection | null
  readonly spare: () => Connection | null
}

export class Timeouts {
  /** How long the active connection has left a request unanswered. */
  stalledMillis = 0
  /** When the client last lost or left a faulty connection. */
  failedOverAt = -never
  readonly #manager: Manager
  #activity = 0
  #isRenewingInBulk = false
  #newWaitAt = -never
  /** The first and the latest tick of a period with late responses. */
  #lateSince = -never
  #lateAt = -never
  #raisedMillis = 0
  #raisedAt = 0

  constructor(manager: Manager) {
    this.#manager = manager
  }

  /** Called for each tick, before the manager stores its load. */
  tick(load: Load, elapsedMillis: number): void {
    const now = this.#manager.now()
    // A wait that is only resent keeps its age.
    if (load.waits > this.#manager.load().waits || (load.hasNewWait && load.hasProgress)) this.#newWaitAt = now
    this.#isRenewingInBulk = load.renewals >= (this.#isRenewingInBulk ? 1 : constants.bulkRenewals)
    if (load.hasProgress) this.#manager.active()?.recordResponse(now, this.stalledMillis)
    // A lease also runs out while the process is paused, so a lease at risk gets no allowance for a late tick.
    const isLeaseAtRisk = load.leaseMillis < divide(load.ttlMillis, 3)
    const countedMillisMax = isLeaseAtRisk ? never : this.requestTickMillis + constants.busyTickMillis
    this.stalledMillis = Math.min(load.oldestMillis, this.stalledMillis + Math.min(elapsedMillis, countedMillisMax))
    if (this.stalledMillis > constants.timeoutMillis) {
      if (now - this.#lateAt >= constants.backoffResetMillis) this.#lateSince = now
      this.#lateAt = now
    }
    const gain = load.hasProgress ? constants.activityMillis : 0
    this.#activity = Math.min(Math.max(this.#activity - elapsedMillis, 0) + gain, constants.activityMillisMax)
  }

  raise(millis: number): void {
    this.#raisedMillis = clamp(millis, this.#decayedMillis, constants.timeoutMillisMax)
    this.#raisedAt = this.#manager.now()
  }

  double(): void {
    this.raise(2 * this.#baseMillis)
  }

  reset(): void {
    this.#raisedMillis = 0
  }

  get isBusy(): boolean {
    return this.#activity >= constants.busyMillis
  }

  /** When a late response last indicated an overload. A delay that persists is the client's usual one. */
  get loadedAt(): number {
    return !this.isBusy && this.#manager.now() - this.#lateSince < constants.backoffMillisMax ? this.#lateAt : -never
  }

  /** Whether the application awaits a response. Otherwise only the leases limit how long a response may take. */
  get hasCaller(): boolean {
    const { renewals, requests, waits } = this.#manager.load()
    return requests > renewals || waits > 0 || this.isBusy
  }

  get requestTickMillis(): number {
    return this.isBusy ? constants.busyTickMillis : constants.tickMillis
  }

  /** The timeout of the pending requests. */
  get requestMillis(): number {
    return Math.max(this.renewalMillis, this.hasCaller ? this.callMillis : this.fractionOfTtl(6))
  }

  /** The timeout of a request that the application awaits. */
  get callMillis(): number {
    return this.#scaled(this.#baseMillis, 6)
  }

  /** Duplicates would slow an overloaded cluster further, so renewals alone may use much of a lease. */
  get renewalMillis(): number {
    const { leaseMillis, renewals, requests, waits } = this.#manager.load()
    // A node that still responds is probably loaded, and must not lose all of its long waiters at once.
    const quietMillis = this.#manager.now() - (this.#manager.active()?.respondedAt ?? -never)
    const waiterMillis = quietMillis < this.stalledMillis + constants.pingMillis ? this.waitDelayMillis : 0
    const millisMax = waits === 0 || this.#isRenewingInBulk ? constants.renewalMillisMax : waiterMillis
    return renewals > 0 && requests === renewals ? Math.min(divide(leaseMillis, 2), millisMax) : 0
  }

  get pongMillis(): number {
    const millis = this.#manager.load().waits > 0 ? this.callMillis : this.requestMillis
    return Math.max(millis, this.#scaled(constants.pingMillis, 6))
  }

  /** The acceptable delay for waiters, which grows with the age of the newest wait. */
  get waitDelayMillis(): number {
    return Math.min(divide(this.#manager.now() - this.#newWaitAt, 4), constants.waitPingMillisMax)
  }

  /** Frequent pings from a whole fleet would keep an overloaded node from ever catching up. */
  get repeatedPingMillis(): number {
    return clamp(this.#manager.load().oldestMillis, constants.pingMillis, this.fractionOfTtl(4))
  }

  /** A leader that completes other requests over a working link is loaded, and a switch would add to its load. */
  isOverdue(active: Connection): boolean {
    if (this.toleratesDelay(active)) return false
    const { awaitsPong, measuredAt, pingedAt, pongMillis } = active
    const now = this.#manager.now()
    const { leaseMillis, ttlMillis } = this.#manager.load()
    const quietMillis = Math.max(now - measuredAt, awaitsPong ? now - pingedAt : pongMillis)
    const mayWait = this.#isOnLeader && leaseMillis >= divide(ttlMillis, 6)
    return Math.min(this.stalledMillis, mayWait ? quietMillis : never) > this.requestMillis
  }

  /** Whether a response is so late that pings must show which connections work at all, before a switch is due. */
  isInDoubt(active: Connection): boolean {
    const isPostponed = this.toleratesDelay(active) && this.stalledMillis <= this.fractionOfTtl(6)
    return 2 * this.stalledMillis > this.requestMillis && !isPostponed
  }

  /**
   * Whether a holder or waiter keeps its stream despite a late response. After a failover, the cause is probably load,
   * to which a switch would add.
   */
  toleratesDelay({ kind }: Connection): boolean {
    const { leaseMillis, sessions, ttlMillis } = this.#manager.load()
    const isHolder = kind === "stream" && sessions > 0 && !this.isBusy
    const hasFailedOver = this.#manager.now() - this.failedOverAt < constants.backoffMillisMax
    // A load balancer can select the same node again, so the lease must leave time for several dials.
    const dialsMillis = divide(3 * constants.dialsMax * constants.secondDialMillis, 2)
    const reserveMillis = clamp(dialsMillis, divide(ttlMillis, 5), divide(ttlMillis, 3))
    // The limit leaves time for a switch before a call's deadline, and before the cluster expires a session.
    const hasTime = leaseMillis >= reserveMillis && 2 * this.stalledMillis <= 3 * this.fractionOfTtl(3)
    return isHolder && hasFailedOver && hasTime
  }

  /** The longest timeout that `#scaled` allows for this divisor of the shortest TTL. */
  fractionOfTtl(divisor: number): number {
    return this.#scaled(never, divisor)
  }

  /** Limits a timeout to a fraction of the TTL. Adds the time to resend all pending requests, and the allowance. */
  #scaled(millis: number, ttlDivisor: number): number {
    const { allowanceMillis, leaseMillis, requests, ttlMillis, waits } = this.#manager.load()
    const millisMax = Math.min(constants.timeoutMillisMax, divide(ttlMillis, ttlDivisor))
    const backlog = requests + waits * (this.#manager.active()?.kind === "http" ? constants.httpWaitMillis : 1)
    const backlogMax = divide(ttlMillis, 6)
    // A lease must leave time to try further nodes.
    const extraMillis = Math.min(backlog, backlogMax) + Math.min(allowanceMillis, divide(leaseMillis, 2))
    return Math.min(Math.min(millis, millisMax) + extraMillis, millisMax + backlogMax)
  }

  /** Whether the spare would only forward requests to the active node. */
  get #isOnLeader(): boolean {
    return this.#manager.active()?.reaches(this.#manager.spare()?.state.leader ?? "") === true
  }

  get #baseMillis(): number {
    return Math.max(this.isBusy ? this.#busyMillis : constants.timeoutMillis, this.#decayedMillis)
  }

  /** If both nodes usually respond slowly, the cluster is loaded, and a switch would only add to the load. */
  get #busyMillis(): number {
    const { active, load, now, spare } = this.#manager
    // Trying the spare is cheap for a single call, but not for many.
    const { renewals, requests, waits } = load()
    if (this.#isOnLeader && requests - renewals + waits > 1) return constants.timeoutMillis
    const usualMillis = Math.min(active()?.usualMillis(now()) ?? 0, spare()?.usualMillis(now()) ?? 0)
    return clamp(8 * usualMillis, constants.busyTimeoutMillis, constants.timeoutMillis)
  }

  get #decayedMillis(): number {
    const halvings = divide(this.#manager.now() - this.#raisedAt, constants.timeoutHalfLifeMillis)
    return this.#raisedMillis >> Math.min(halvings, 30)
  }
}
