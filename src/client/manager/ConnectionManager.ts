/**
 * Decides which connection carries a client's requests, and when to dial. It is a deterministic state machine without
 * I/O, clocks or timers: `step` maps an event to actions, which a driver performs.
 *
 * `docs/internals/connection-manager.md` is the specification. The Python, Go and Java packages contain ports of this
 * folder, and all four replay the transcripts in `clients/transcripts`.
 */
import type { Address } from "./Address.ts"
import { Backoff } from "./Backoff.ts"
import type { Connection } from "./Connection.ts"
import { clamp, constants, divide, never } from "./Constants.ts"
import { Dialer } from "./Dialer.ts"
import type { Action, Event, Failure, Load, NodeState, Options } from "./Events.ts"
import { Timeouts } from "./Timeouts.ts"

export const noLoad: Load = {
  sessions: 0,
  waits: 0,
  requests: 0,
  renewals: 0,
  acquires: 0,
  hasProgress: false,
  hasNewWait: false,
  oldestMillis: 0,
  ttlMillis: never,
  leaseMillis: never,
  deadlineMillis: never,
  allowanceMillis: 0,
  undrained: []
}

/** The faults of a connection. Their sum orders connections from best to worst. */
const [slow, notReady, silent] = [1, 2, 4]

export class ConnectionManager {
  /** The interval at which the manager needs ticks, or `never`. */
  tickMillis: number = never
  readonly #options: Options
  readonly #actions: Array<Action> = []
  readonly #dialer: Dialer
  readonly #timeouts = new Timeouts({
    now: () => this.#now,
    load: () => this.#load,
    active: () => this.#active,
    spare: () => this.#spare
  })
  readonly #connecting = new Backoff()
  readonly #replacing = new Backoff()
  readonly #rerouting = new Backoff()
  readonly #following = new Backoff()
  readonly #searching = new Backoff()
  readonly #upgrading = new Backoff()
  #active: Connection | null = null
  #spare: Connection | null = null
  #load = noLoad
  /** Whether the last switch left a connection whose pong took longer than a whole handshake. */
  #wasBroken = false
  #leader = ""
  /** The leader at the latest acquire. */
  #followed = ""
  /** Whether the latest acquire came within `repeatMillis` of the one before. */
  #wasRepeated = false

  /** The manager's time excludes pauses of the process, which would otherwise look like a slow node. */
  #now = 0
  #steppedAt = never
  #tickedAt = 0
  #usedAt = -never
  #acquiredAt = -never
  /** The duration of the handshake with which the client last connected. */
  #handshakeMillis = 0
  #switchedAt = -never
  #resentAt = -never
  #faultySince = never
  #unconfirmedSince = never

  constructor(options: Options) {
    this.#options = options
    this.#dialer = new Dialer(options, this.#actions)
    this.#searching.jitter = this.#upgrading.jitter = this.#dialer.random()
  }

  /** The interval of ticks while a request is pending. */
  get requestTickMillis(): number {
    return this.#timeouts.requestTickMillis
  }

  /** Whether the client takes locks repeatedly, so that another acquire is likely. */
  get isRepeating(): boolean {
    return this.#wasRepeated && this.#now - this.#acquiredAt < constants.repeatMillis
  }

  /** The age at which an unfinished dial counts as hanging. It is short if a caller's deadline is near. */
  get hangMillis(): number {
    const { thirdDialMillis, timeoutMillis } = constants
    return this.#load.deadlineMillis < 2 * thirdDialMillis ? timeoutMillis : thirdDialMillis
  }

  /** `time` is a monotonic clock in whole milliseconds. */
  step(time: number, event: Event): ReadonlyArray<Action> {
    if (time - this.#steppedAt >= constants.backoffResetMillis) this.#resetFailover()
    this.#now += clamp(time - this.#steppedAt, 0, this.tickMillis + constants.tickMillis)
    this.#steppedAt = time
    this.#dialer.followUp = null
    this.#apply(event)
    this.#dialer.expire(this.#now)
    for (const connection of this.#open) this.#monitor(connection)
    this.#selectActive()
    this.#retry()
    this.#closeSurplus()
    this.#dial()
    this.tickMillis = this.#nextTickMillis
    return this.#actions.splice(0)
  }

  // Events

  #apply(event: Event): void {
    if (event.type === "addresses") return this.#dialer.setAddresses(event.addresses)
    if (event.type === "tick") return this.#tick(event)
    const connection = [...this.#open, ...this.#dialer.pending].find(({ id }) => id === event.id)
    if (connection === undefined) return
    if (event.type === "opened") this.#opened(connection, event)
    else if (event.type === "node") connection.state = event
    else if (event.type === "closed") this.#closed(connection, event.failure)
    else if (event.type === "failing") this.#failing(connection)
    else if (event.type === "outdated") connection.isOutdated = true
    else {
      connection.awaitsPong = false
      connection.pongMillis = this.#now - connection.pingedAt
      connection.respondedAt = this.#now
    }
  }

  #tick(load: Load): void {
    const now = this.#now
    this.#timeouts.tick(load, now - this.#tickedAt)
    this.#tickedAt = now
    this.#load = load
    if (this.#hasWork || load.hasProgress) this.#usedAt = now
    if (load.acquires > 0) {
      this.#wasRepeated = load.acquires > 1 || now - this.#acquiredAt < constants.repeatMillis
      this.#acquiredAt = now
      this.#followed = this.#active?.state.leader ?? ""
    }
    if (load.hasProgress || load.waits === 0) this.#unconfirmedSince = never
    if (load.hasNewWait && load.waits > 0) this.#unconfirmedSince = Math.min(this.#unconfirmedSince, now)
    if (this.#spare !== null) this.#spare.isDrained = !load.undrained.includes(this.#spare.id)
  }

  /** A new connection starts as the spare. */
  #opened(opened: Connection, state: NodeState): void {
    this.#dialer.opened(this.#now, opened)
    if (opened.kind === "probe") return
    opened.state = state
    // A dial for the leader that identifies the node of an address has narrowed the search, so the next has no delay.
    const isDiscovery = opened.address.node === "" && state.node !== ""
    if (isDiscovery && opened.dialedAt === this.#following.since) this.#following.since = -never
    opened.address.node = state.node
    if (this.#active === null) {
      // A slow handshake predicts slow responses.
      this.#handshakeMillis = this.#now - opened.dialedAt
      this.#timeouts.raise(this.#handshakeMillis)
    }
    const spare = this.#spare
    const isWorse = spare !== null && this.#faultsOf(opened) > this.#faultsOf(spare)
    if (isWorse || this.#isRedundant(opened)) return this.#discard(opened)
    if (spare !== null) this.#discard(spare)
    this.#spare = opened
  }

  #failing(connection: Connection): void {
    // An election fails the renewals of every client, and must not move them all.
    if (connection.kind === "http" || this.#timeouts.hasCaller) connection.failedAt = this.#now
  }

  #closed(connection: Connection, failure: Failure): void {
    if (connection === this.#active && this.#hasWork) this.#timeouts.failedOverAt = this.#now
    this.#forget(connection)
    const confirmMillis = Math.min(constants.fallbackMillis, divide(this.#load.leaseMillis, 2))
    this.#dialer.closed(this.#now, connection, failure, confirmMillis)
    // A node closes a stream that stays idle.
    if (failure === "failed" && !this.#hasWork) this.#dialer.restoreOrder()
  }

  // Derived state

  get #open(): ReadonlyArray<Connection> {
    return [this.#active, this.#spare].filter((connection) => connection !== null)
  }

  get #hasWork(): boolean {
    return this.#load.sessions + this.#load.waits + this.#load.requests > 0
  }

  /** Over HTTP, each resent request opens a socket, which can sustain the slowness that caused the resend. */
  get #httpDelayMillis(): number {
    const isRepeated = this.#active?.kind === "http" && this.#replacing.attempts >= constants.quickDialsMax
    return isRepeated ? constants.httpReplaceMillis : 0
  }

  /** Follows a broken connection or a long pause. Neither is evidence of load. */
  #resetFailover(): void {
    this.#timeouts.reset()
    this.#replacing.attempts = 0
    this.#wasBroken = false
  }

  #faultsOf(connection: Connection): number {
    const isOverdue = connection === this.#active ? this.#timeouts.isOverdue(connection) : !connection.isDrained
    const isSilent = connection.awaitsPong && this.#silentMillisOf(connection) > this.#timeouts.pongMillis
    const isFailing = this.#now - connection.failedAt < constants.failingMillis
    return (isOverdue || isFailing ? slow : 0) + (connection.state.isReady ? 0 : notReady) + (isSilent ? silent : 0)
  }

  #silentMillisOf({ openedAt, pingedAt, respondedAt }: Connection): number {
    return this.#now - Math.max(openedAt, pingedAt, respondedAt)
  }

  /** A second connection to the active node is useful only if the first may be broken. */
  #isRedundant({ state }: Connection): boolean {
    const active = this.#active
    return state.node !== "" && active?.state.node === state.node && !active.awaitsPong && !active.isOutdated
  }

  /** Only an acquire starts a move, so an election does not move a whole fleet at once. */
  get #needsLeader(): boolean {
    const isDue = this.#wasRepeated && this.#now - this.#acquiredAt < constants.followMillis
    const leader = this.#leader
    return isDue && leader !== "" && leader === this.#followed && this.#active?.reaches(leader) === false
  }

  get #mayFollowLeader(): boolean {
    const firstMillis = this.#timeouts.isBusy ? constants.busyLeaderMillis : constants.leaderMillis
    return this.#needsLeader && this.#now - this.#following.since >= this.#following.delay(1, firstMillis)
  }

  /** Without node IDs, only another address is known to reach another node. */
  #mayReachOtherNode(address: Address): boolean {
    return this.#active?.state.node !== "" || address !== this.#active.address
  }

  get #hasGoodSpare(): boolean {
    const spare = this.#spare
    return spare !== null && this.#faultsOf(spare) < notReady && this.#mayReachOtherNode(spare.address)
  }

  get #nextTickMillis(): number {
    const { hasProgress, requests } = this.#load
    const isUnsettled = this.#active === null
      ? this.#hasWork
      : this.#active.awaitsPong || this.#unconfirmedSince !== never
    if (requests > 0 || isUnsettled || (hasProgress && this.#timeouts.isBusy)) return this.requestTickMillis
    return this.#open.length + this.#dialer.pending.length > 0 ? constants.quietTickMillis : never
  }

  // Decisions, in the order of a step

  #monitor(connection: Connection): void {
    if (connection.kind !== "stream") return
    const { id, openedAt, pingedAt, respondedAt } = connection
    const silentMillis = this.#silentMillisOf(connection)
    if (connection.awaitsPong) {
      if (silentMillis < constants.silentMillisMax + this.#timeouts.requestMillis) return
      this.#actions.push({ type: "close", id })
      return this.#closed(connection, "failed")
    }
    if (!connection.isStable && respondedAt >= openedAt && this.#now - openedAt >= constants.stableMillis) {
      connection.isStable = true
      connection.address.clearEvidence()
      for (const address of this.#dialer.addresses) address.probeId = 0
    }
    // A late pong indicates an overload, which frequent pings from a fleet would sustain.
    const spacingMillis = Math.min(constants.pingSpacing * connection.pongMillis, constants.silentMillisMax)
    if (this.#now - pingedAt < spacingMillis) return
    let intervalMillis = divide(2 * connection.state.idleMillis, 3)
    // Most new waits are granted at once, and a renewal confirms the others.
    if (connection === this.#active && this.#load.waits > 0 && this.#unconfirmedSince === never) {
      intervalMillis = Math.min(intervalMillis, Math.max(this.#timeouts.waitDelayMillis, constants.pingMillis))
    }
    const isConfirmed = connection !== this.#active && this.#now <= Math.max(openedAt, respondedAt)
    const isInDoubt = this.#active !== null && this.#timeouts.isInDoubt(this.#active) &&
      this.#now - pingedAt >= this.#timeouts.repeatedPingMillis && !isConfirmed
    if (!isInDoubt && silentMillis < intervalMillis) return
    connection.awaitsPong = true
    connection.pingedAt = this.#now
    this.#actions.push({ type: "ping", id })
  }

  #selectActive(): void {
    const [active, spare] = [this.#active, this.#spare]
    if (active === null) return spare === null ? undefined : this.#activate(spare, "switch")
    if (active.state.leader !== this.#leader) this.#changeLeader(active.state.leader)
    const faults = this.#faultsOf(active)
    if (faults > 0) this.#faultySince = Math.min(this.#faultySince, this.#now)
    else if (this.#load.requests === 0 || (this.#load.hasProgress && this.#tickedAt > this.#switchedAt)) {
      if (this.#wasBroken) this.#resetFailover()
      this.#faultySince = never
    }
    if (spare === null || spare.awaitsPong || spare.isOutdated) return
    const spareFaults = this.#faultsOf(spare)
    // The backoff of dials already limits the switches to new connections.
    const isNew = spare.openedAt === this.#now
    const maySwitch = isNew || this.#now - this.#switchedAt >= this.#timeouts.callMillis
    const isReplacement = isNew && spareFaults === 0 && this.#faultySince !== never
    if ((spareFaults < faults && maySwitch) || isReplacement) {
      this.#timeouts.double()
      this.#switchedAt = this.#timeouts.failedOverAt = this.#now
      this.#wasBroken = active.awaitsPong && active.pingedAt <= spare.dialedAt
      if (active.reaches(this.#leader)) this.#following.record(this.#now, this.#dialer.random())
      this.#activate(spare, "switch")
    } else if (spareFaults <= faults && (active.isOutdated || (active.kind === "http" && spare.kind === "stream"))) {
      this.#activate(spare, faults > 0 ? "switch" : "move")
    } else if (spareFaults + faults === 0 && this.#needsLeader && spare.reaches(this.#leader)) {
      if (!isNew && !this.#mayFollowLeader) return
      this.#following.record(this.#now, this.#dialer.random())
      this.#activate(spare, "move")
      this.#dialer.restoreOrder()
    }
  }

  #changeLeader(leader: string): void {
    this.#leader = leader
    this.#following.attempts = 0
    // The former leader may have caused the slow responses.
    for (const connection of this.#open) connection.measuredAt = -never
  }

  #activate(next: Connection, type: "switch" | "move"): void {
    const old = this.#active
    this.#active = next
    this.#spare = old
    this.#timeouts.stalledMillis = 0
    this.#actions.push({ type, id: next.id })
    // An HTTP connection can open without a response from its node.
    if (next.kind === "http" && this.#load.waits > 0) this.#unconfirmedSince = this.#now
    for (const dial of this.#dialer.pending) {
      // Each of these dials would cause another resend to the same server.
      if (dial.kind === "http" && dial.address === next.address) this.#dialer.cancel(dial)
    }
    if (old === null) return
    old.isDrained = false
    this.#dialer.demote(old.address)
    if (old.kind === "http" || !this.#options.keepsSpare) this.#discard(old)
  }

  #retry(): void {
    if (this.#active === null) return
    const resendMillis = Math.max(this.#timeouts.renewalMillis, this.#httpDelayMillis, this.#timeouts.fractionOfTtl(4))
    const isDue = Math.min(this.#timeouts.stalledMillis, this.#now - this.#resentAt) > resendMillis
    if (isDue && !this.#timeouts.toleratesDelay(this.#active)) {
      this.#resentAt = this.#now
      this.#actions.push({ type: "resend", ageMillis: divide(resendMillis, 2) })
    }
    // A slow node looks like a held lock. Only a request with a prompt response distinguishes them.
    if (this.#now - this.#unconfirmedSince >= constants.confirmWaitMillis) {
      this.#unconfirmedSince = never
      if (this.#load.requests === 0) this.#actions.push({ type: "renew" })
    }
  }

  /** Whether the client leaves a node that is not ready. Without work, it needs no replacement. */
  #isAbandoned({ state }: Connection): boolean {
    return !state.isReady && !this.#hasWork
  }

  #closeSurplus(): void {
    const [active, spare] = [this.#active, this.#spare]
    const idleMillis = this.#now - this.#usedAt
    const isHealthy = active !== null && this.#faultySince === never && !active.isOutdated
    if (spare !== null) {
      const isIdle = idleMillis >= constants.spareIdleMillis || this.#isAbandoned(spare)
      const isTemporary = spare.kind === "http" || !this.#options.keepsSpare
      if (isIdle || spare.isOutdated || this.#isRedundant(spare) || (isTemporary && isHealthy)) this.#discard(spare)
    }
    const isKept = idleMillis < constants.idleMillis || (active?.kind === "stream" && this.isRepeating)
    if (active !== null && (!isKept || this.#isAbandoned(active))) {
      this.#discard(active)
      this.#dialer.restoreOrder()
    }
    if (!isHealthy) return
    const isComplete = active.kind === "stream" && !this.#needsLeader &&
      (this.#hasGoodSpare || !this.#options.keepsSpare)
    for (const dial of this.#dialer.pending) if (isComplete || dial.kind !== "stream") this.#dialer.cancel(dial)
  }

  #discard(connection: Connection): void {
    this.#forget(connection)
    this.#actions.push({ type: "drain", id: connection.id })
  }

  #forget(connection: Connection): void {
    if (connection === this.#active) this.#active = null
    if (connection === this.#spare) this.#spare = null
  }

  /** Starts at most one dial, for the most urgent reason. */
  #dial(): void {
    const [now, active] = [this.#now, this.#active]
    const { backoffResetMillis, connectMillisMax } = constants
    const needsReplacement = active !== null && this.#hasWork && (this.#faultySince !== never || active.isOutdated)
    const needsSearch = active !== null && this.#needsSearch(active)
    this.#connecting.update(now, active === null && this.#hasWork, connectMillisMax)
    this.#replacing.update(now, needsReplacement, backoffResetMillis)
    this.#rerouting.update(now, needsSearch, backoffResetMillis)
    this.#following.update(now, this.#needsLeader, this.#timeouts.isBusy ? backoffResetMillis : constants.repeatMillis)
    this.#searching.updateDeferred(now, needsSearch && active.kind === "stream")
    this.#upgrading.updateDeferred(now, needsSearch && active.kind === "http")
    if (active === null) {
      if (this.#hasWork) this.#dialUrgently(this.#connecting, this.#connectDelay)
    } else if (needsReplacement) {
      this.#dialUrgently(this.#replacing, this.#replaceDelay(active))
      if (needsSearch && active.kind === "stream") this.#dialExtra(active)
    } else if (!this.#dialLeader() && needsSearch) this.#search(active)
  }

  #needsSearch(active: Connection): boolean {
    if (active.kind === "http") return this.#options.canStream && this.#now - this.#usedAt < constants.spareIdleMillis
    return this.#options.keepsSpare && !this.#hasGoodSpare && (this.#load.sessions > 0 || this.#timeouts.isBusy)
  }

  /** The longest delay of a dial that a request depends on. */
  get #urgentMillis(): number {
    return clamp(divide(this.#load.leaseMillis, 2), constants.secondDialMillis, constants.timeoutMillisMax)
  }

  get #connectDelay(): number {
    const { connectMillis, connectMillisMax, quickDialsMax, secondDialMillis, sessionConnectMillisMax } = constants
    const { leaseMillis, sessions, waits } = this.#load
    const sessionMillisMax = clamp(divide(leaseMillis, 4), secondDialMillis, sessionConnectMillisMax)
    const quickDials = clamp(this.#dialer.addresses.length, 2, quickDialsMax)
    const isInGracePeriod = waits > 0 && this.#connecting.attempts < quickDials + constants.waiterDials
    const millisMax = isInGracePeriod ? secondDialMillis : sessions > 0 ? sessionMillisMax : connectMillisMax
    return this.#connecting.delay(quickDials, connectMillis, millisMax)
  }

  /** Null if a dial would not help now. */
  #replaceDelay(active: Connection): number | null {
    const faults = this.#faultsOf(active)
    const spareFaults = this.#spare === null ? silent : this.#faultsOf(this.#spare)
    if (spareFaults >= silent || (spareFaults >= notReady && faults < notReady)) {
      if (faults === 0 && !active.isOutdated) return null
      const millisMax = faults === notReady ? constants.backoffMillisMax : this.#urgentMillis
      return this.#replacing.delay(1, constants.replaceMillis, Math.max(millisMax, this.#httpDelayMillis))
    }
    // A fault of two nodes is probably a fault of the cluster, which more connections would make worse.
    const millis = this.#timeouts.fractionOfTtl(4)
    const firstMillis = Math.min(millis + divide(millis * this.#searching.jitter, 2_000), this.#load.leaseMillis)
    if (this.#now - this.#faultySince < firstMillis) return null
    // An expired lease is no longer at risk.
    const leaseMillis = this.#load.leaseMillis === 0 ? never : this.#load.leaseMillis
    return this.#replacing.delay(0, millis, clamp(leaseMillis, divide(millis, 2), constants.backoffMillisMax))
  }

  #dialUrgently(backoff: Backoff, delayMillis: number | null): void {
    if (delayMillis === null) return
    const [now, dialer] = [this.#now, this.#dialer]
    const { followUp } = dialer
    if (followUp !== null) return void dialer.dial(now, followUp, dialer.kindAt(now, followUp))
    // When a whole fleet reconnects, each extra handshake delays another holder's first.
    const isReconnecting = this.#active === null && !this.#timeouts.hasCaller && dialer.pending.length === 1
    const spacingMillisMin = isReconnecting ? this.#timeouts.fractionOfTtl(4) : 0
    const spacingMillisMax = this.#load.sessions > 0 ? this.#urgentMillis : never
    const dueMillis =
      dialer.nextDialAt(this.#timeouts.hasCaller ? dialer.majority : 2, spacingMillisMin, spacingMillisMax) - now
    const isEarly = this.#load.deadlineMillis < dueMillis && dialer.mayDialEarly(now)
    if (now - backoff.since < delayMillis || (dueMillis > 0 && !isEarly)) return
    // After one round, the addresses in use get their turn: only their connections may be broken.
    const avoided = backoff.attempts < dialer.addresses.length - 1 ? [...this.#open, ...dialer.pending] : []
    const address = dialer.select(now, dialer.addresses, avoided)
    if (address === null) return
    backoff.record(now, dialer.random())
    dialer.dial(now, address, isEarly ? "stream" : dialer.kindAt(now, address)).isExtra = isEarly
  }

  #dialLeader(): boolean {
    const leader = this.#leader
    if (!this.#mayFollowLeader || this.#spare?.reaches(leader) === true) return false
    // The handshakes of a fleet would sustain an overload.
    if (this.#now - this.#timeouts.loadedAt < constants.laterDialMillis) return false
    const taken = new Set([...this.#open, ...this.#dialer.pending].map(({ address }) => address))
    const { addresses } = this.#dialer
    const known = addresses.filter(({ name, node }) => name === leader || node === leader)
    const candidates = known.length > 0 ? known : addresses.filter(({ node }) => node === "")
    return this.#dialStream(this.#following, candidates.filter((address) => !taken.has(address)))
  }

  /** Looks for a spare, or for a stream to replace plain HTTP. The random delay spreads the dials of a fleet. */
  #search(active: Connection): void {
    const { fallbackMillis, laterDialMillis, searchMillis, searchSpreadMillisMax } = constants
    const [now, isUpgrade] = [this.#now, active.kind === "http"]
    const backoff = isUpgrade ? this.#upgrading : this.#searching
    const spread = isUpgrade ? fallbackMillis : Math.min(searchSpreadMillisMax, divide(2 * this.#load.ttlMillis, 3))
    const since = Math.max(backoff.since, this.#timeouts.loadedAt)
    if (now - since < backoff.delay(0, searchMillis) + divide(spread * backoff.jitter, 1_000)) return
    if (this.#dialer.pending.some(({ dialedAt }) => now - dialedAt < laterDialMillis)) return
    this.#dialStream(backoff, this.#dialer.addresses.filter((address) => isUpgrade || this.#mayReachOtherNode(address)))
  }

  /**
   * A load balancer can send several dials in a row to the faulty node, so a client without a spare makes a few extra
   * dials. With three addresses, consecutive dials already reach different nodes.
   */
  #dialExtra(active: Connection): void {
    const [now, dialer, backoff] = [this.#now, this.#dialer, this.#rerouting]
    const mayBeBalanced = dialer.addresses.length < 3 && active.state.node !== ""
    if (!mayBeBalanced || this.#spare !== null || active.isOutdated || this.#faultsOf(active) === notReady) return
    // After as many futile searches, there is probably no other node.
    if (Math.max(backoff.attempts, this.#searching.attempts) >= constants.extraDials) return
    // If the node responds to pings, an unfinished handshake indicates load.
    const isPongLate = active.awaitsPong && now - active.pingedAt >= constants.secondDialMillis
    if (dialer.pending.length > 0 && !isPongLate) return
    const millis = Math.max(constants.secondDialMillis, this.#timeouts.fractionOfTtl(20), this.#handshakeMillis)
    if (now - dialer.lastDialAt < backoff.delay(0, millis, millis)) return
    backoff.record(now, dialer.random())
    dialer.dial(now, active.address, "stream").isExtra = true
  }

  #dialStream(backoff: Backoff, candidates: ReadonlyArray<Address>): boolean {
    const [now, dialer] = [this.#now, this.#dialer]
    const streams = [...this.#open, ...dialer.pending].filter(({ kind }) => kind === "stream")
    const address = dialer.select(now, candidates, streams)
    if (address === null || now < dialer.nextDialAt(2, 0, never)) return false
    backoff.record(now, dialer.random())
    dialer.dial(now, address, "stream")
    return true
  }
}
