/**
 * A model of a client and its nodes, in virtual time. It drives a connection manager as the specification prescribes.
 */
import { ConnectionManager, noLoad } from "../../../src/client/manager/ConnectionManager.ts"
import { never } from "../../../src/client/manager/Constants.ts"
import type { Action, Event, Failure, Kind, NodeState, Options } from "../../../src/client/manager/Events.ts"
import { Timeline, type Timer } from "./Timeline.ts"

export const healthy = {
  isUp: true,
  /** How a dial fails while the node is down. A proxy responds with status 502, which is `failed`. */
  dialFailure: "unreachable" as Failure,
  isReady: true,
  /** Whether requests get a transient error. */
  isFailing: false,
  /** `drop` closes a stream at its first request. */
  upgrades: "accept" as "accept" | "hang" | "drop" | Failure,
  handshakeMillis: 10,
  httpDialMillis: 0,
  responseMillis: 5,
  pongMillis: 1
}

export const frozen = { handshakeMillis: never, responseMillis: never, pongMillis: never }

export type Node = typeof healthy & { readonly id: string }

const blackHole: Node = { ...healthy, ...frozen, id: "black-hole" }

export const createNodes = (count: number): ReadonlyArray<Node> =>
  ["a", "b", "c", "d", "e"].slice(0, count).map((id) => ({ ...healthy, id }))

export type Work = "handshake" | "ping" | "request"

/** What the clients of a fleet share. */
export interface Shared {
  readonly timeline: Timeline
  readonly nodes: ReadonlyArray<Node>
  /** Calls `done` when the nodes have found the CPU time for this work. */
  readonly process: (work: Work, done: () => void) => void
  readonly Manager: new(options: Options) => ConnectionManager
}

interface Socket {
  readonly id: number
  readonly node: Node
  readonly kind: Kind
  isOpen: boolean
  isDead: boolean
  unanswered: number
}

interface Call {
  readonly isRenewal?: boolean
  readonly isAcquire?: boolean
  /** The time until the caller's deadline. The request continues after it, so that its delay is known. */
  readonly deadlineMillis?: number
  readonly onDone?: () => void
}

interface Request extends Call {
  readonly startedAt: number
  firstSentAt: number
  sentAt: number
  sentOn?: Socket
  failures: number
}

export interface Setup extends Partial<Options> {
  readonly nodes?: number
  /** Whether the only address is a round-robin load balancer. */
  readonly isBalanced?: boolean
  /** Further addresses, which drop all packets. */
  readonly blackHoles?: number
  /** False for RPC, whose nodes do not identify themselves. */
  readonly hasNodeIds?: boolean
  readonly hasTranscript?: boolean
  readonly shared?: Shared
}

export class World {
  readonly nodes: ReadonlyArray<Node>
  readonly transcript: Array<string> = []
  readonly sockets = new Map<number, Socket>()
  /** The nodes that the load balancer selects next, as when other clients take the turns in between. */
  readonly routes: Array<Node> = []
  /** The actions during the latest `run`, and since the one before. */
  actions: ReadonlyArray<Action> = []
  active: Socket | null = null
  leader = "a"
  /** What the acquire window would report. */
  allowanceMillis = 0
  completed = 0
  dials = 0
  isLost = false
  readonly #shared: Shared
  readonly #manager: ConnectionManager
  readonly #ticker: Timer
  readonly #hasNodeIds: boolean
  readonly #hasTranscript: boolean
  readonly #actions: Array<Action> = []
  readonly #requests = new Set<Request>()
  #delayMillis = 0
  #ttlMillis = never
  #renewedAt = 0
  #waits = 0
  #acquires = 0
  #hasProgress = false
  #hasNewWait = false
  /** The load balancer's turn, which differs between the clients of a fleet. */
  #turn: number

  constructor(
    { blackHoles = 0, hasNodeIds = true, hasTranscript = false, isBalanced = false, nodes = 3, shared, ...chosen }:
      Setup
  ) {
    const options = { canStream: true, canFallBack: true, keepsSpare: true, seed: 1, ...chosen }
    this.#shared = shared ??
      { timeline: new Timeline(), nodes: createNodes(nodes), process: (_, done) => done(), Manager: ConnectionManager }
    this.nodes = this.#shared.nodes
    this.#manager = new this.#shared.Manager(options)
    this.#ticker = this.#shared.timeline.ticker(() => this.#tick())
    this.#hasNodeIds = hasNodeIds
    this.#hasTranscript = hasTranscript
    this.#turn = shared === undefined ? 0 : options.seed
    this.transcript.push(JSON.stringify(options))
    const addresses = isBalanced ? ["balancer"] : this.nodes.map(({ id }) => id)
    for (let count = 1; count <= blackHoles; count += 1) addresses.push(`${blackHole.id}-${count}`)
    this.step({ type: "addresses", addresses })
  }

  get now(): number {
    return this.#shared.timeline.now
  }

  /** The longest time that a request has taken, or has been pending so far. */
  get delayMillis(): number {
    return Math.max(this.#delayMillis, ...[...this.#requests].map(({ startedAt }) => this.now - startedAt))
  }

  get connected(): ReadonlyArray<Node> {
    return [...this.sockets.values()].filter(({ isOpen }) => isOpen).map(({ node }) => node)
  }

  resetDelay(): void {
    this.#delayMillis = 0
  }

  count(type: Action["type"]): number {
    return this.actions.filter((action) => action.type === type).length
  }

  run(millis: number, isDone?: () => boolean): void {
    this.#shared.timeline.run(millis, isDone)
    this.actions = this.#actions.splice(0)
  }

  /** Stops the client's process. Its timer then fires before it reads any response. */
  pause(millis: number): void {
    this.#shared.timeline.now += millis
    this.#tick()
  }

  request(call: Call = {}): void {
    const request = { ...call, startedAt: this.now, firstSentAt: never, sentAt: never, failures: 0 }
    this.#requests.add(request)
    this.#send(request)
    if (this.active === null && this.#requests.size === 1) this.#tick()
    else this.#tickSoon()
  }

  /** Sends an acquire that does not wait. */
  acquire(): void {
    this.request({ isAcquire: true })
  }

  /** Sends 20 acquires per second. */
  beBusy(millis: number, intervalMillis = 50): void {
    for (let at = 0; at < millis; at += intervalMillis) this.#after(at, () => this.acquire())
  }

  hold(ttlMillis: number): void {
    this.#ttlMillis = ttlMillis
    this.#renewedAt = this.now
    this.#renew()
  }

  wait(): void {
    this.#waits += 1
    this.#hasNewWait = true
    this.#tickSoon()
  }

  release(): void {
    this.#ttlMillis = never
    this.#waits = 0
  }

  change(nodes: ReadonlyArray<Node>, change: Partial<typeof healthy>): void {
    for (const node of nodes) Object.assign(node, change)
    for (const socket of Array.from(this.sockets.values())) {
      if (!socket.isOpen || socket.kind !== "stream" || socket.node.pongMillis === never) continue
      if (socket.node.isUp) this.step({ type: "node", id: socket.id, ...this.#stateOf(socket) })
      else this.#close(socket, "failed")
    }
  }

  cut(): void {
    for (const socket of Array.from(this.sockets.values())) this.#close(socket, "failed")
  }

  /** Drops all further packets of the open connections, as a NAT does after their entries have expired. */
  dropConnections(): void {
    for (const socket of this.sockets.values()) socket.isDead = true
  }

  step(event: Event): void {
    const actions = this.#manager.step(this.now, event)
    if (this.#hasTranscript) this.#record(event, actions)
    this.#shared.timeline.within(this.#manager.tickMillis, this.#ticker)
    this.#actions.push(...actions)
    for (const action of actions) this.#perform(action)
  }

  #record(event: Event, actions: ReadonlyArray<Action>): void {
    const defaults = new Map(Object.entries(noLoad).map(([key, value]) => [key, String(value)]))
    const fields = Object.entries(event).filter(([key, value]) => defaults.get(key) !== String(value))
    const texts = actions.map((action) => Object.values(action).join(" "))
    this.transcript.push(JSON.stringify([this.now, Object.fromEntries(fields), texts, this.#manager.tickMillis]))
  }

  #after(millis: number, run: () => void): void {
    this.#shared.timeline.after(millis, run)
  }

  #afterWork(work: Work, millis: number, run: () => void): void {
    this.#after(millis, () => this.#shared.process(work, run))
  }

  #tickSoon(): void {
    this.#shared.timeline.within(this.#manager.requestTickMillis, this.#ticker)
  }

  #tick(): void {
    const requests = [...this.#requests]
    const renewals = requests.filter(({ isRenewal }) => isRenewal).length
    const leaseMillis = Math.max(0, this.#renewedAt + 0.9 * this.#ttlMillis - this.now)
    const [acquires, hasProgress, hasNewWait] = [this.#acquires, this.#hasProgress, this.#hasNewWait]
    this.isLost ||= leaseMillis === 0
    this.#hasProgress = this.#hasNewWait = false
    this.#acquires = 0
    this.#shared.timeline.cancel(this.#ticker)
    this.step({
      type: "tick",
      sessions: Number(this.#ttlMillis < never),
      waits: this.#waits,
      requests: requests.length,
      renewals,
      acquires,
      hasProgress,
      hasNewWait,
      oldestMillis: Math.max(0, ...requests.map(({ firstSentAt }) => this.now - firstSentAt)),
      ttlMillis: this.#ttlMillis,
      leaseMillis: renewals > 0 ? leaseMillis : never,
      deadlineMillis: this.active === null ? Math.min(never, ...requests.map(this.#timeLeftOf, this)) : never,
      allowanceMillis: this.allowanceMillis,
      undrained: [...this.sockets.values()].filter(({ unanswered }) => unanswered > 0).map(({ id }) => id)
    })
  }

  #timeLeftOf({ deadlineMillis = never, startedAt }: Request): number {
    const millis = startedAt + deadlineMillis - this.now
    return deadlineMillis === never || millis < 0 ? never : millis
  }

  #renew(): void {
    const isPending = [...this.#requests].some(({ isRenewal }) => isRenewal)
    if (this.#ttlMillis < never && !isPending) this.request({ isRenewal: true })
  }

  #perform(action: Action): void {
    if (action.type === "dial") this.#dial(action.id, action.address, action.kind)
    else if (action.type === "renew") this.#renew()
    else if (action.type === "resend") {
      for (const request of this.#requests) {
        const isOnActiveStream = request.sentOn === this.active && this.active.kind === "stream"
        const isOverdue = this.now - request.sentAt >= action.ageMillis
        if (isOverdue && (request.isRenewal === true || !isOnActiveStream)) this.#send(request)
      }
    } else if (action.type !== "fallback") this.#performOn(this.sockets.get(action.id)!, action.type)
  }

  #performOn(socket: Socket, type: "switch" | "move" | "ping" | "drain" | "close"): void {
    if (type === "ping") {
      if (socket.isDead) return
      this.#afterWork("ping", socket.node.pongMillis, () => this.step({ type: "pong", id: socket.id }))
    } else if (type === "drain" || type === "close") {
      socket.isDead ||= type === "close"
      this.#remove(socket)
    } else {
      this.active = socket
      for (const request of type === "switch" ? this.#requests : []) {
        request.failures = 0
        this.#send(request)
      }
      if (socket.kind === "stream") this.#renew()
      this.#hasNewWait = this.#waits > 0
    }
  }

  #nodeAt(address: string): Node {
    if (address !== "balancer") return this.nodes.find(({ id }) => id === address) ?? blackHole
    return this.routes.shift() ?? this.nodes[this.#turn++ % this.nodes.length]!
  }

  #dial(id: number, address: string, kind: Kind): void {
    const node = this.#nodeAt(address)
    const socket = { id, node, kind, isOpen: false, isDead: false, unanswered: 0 }
    const upgrades = kind === "stream" ? node.upgrades : "accept"
    const open = () => {
      if (!this.sockets.has(id)) return
      if (upgrades !== "accept" && upgrades !== "drop" && upgrades !== "hang") return this.#close(socket, upgrades)
      socket.isOpen = true
      if (kind === "probe") this.#remove(socket)
      this.step({ type: "opened", id, ...this.#stateOf(socket) })
    }
    this.sockets.set(id, socket)
    this.dials += 1
    if (kind === "http") this.#after(node.httpDialMillis, open)
    // A proxy refuses an upgrade without contacting the node.
    else if (upgrades === "refused") this.#after(healthy.handshakeMillis, open)
    else if (!node.isUp) this.#after(1, () => this.#close(socket, node.dialFailure))
    else if (upgrades !== "hang") this.#afterWork("handshake", node.handshakeMillis, open)
  }

  #stateOf({ kind, node }: Socket): NodeState {
    return kind === "stream"
      ? { node: this.#hasNodeIds ? node.id : "", leader: this.leader, isReady: node.isReady, idleMillis: 30_000 }
      : { node: "", leader: "", isReady: true, idleMillis: never }
  }

  #remove(socket: Socket): boolean {
    if (this.active === socket) this.active = null
    return this.sockets.delete(socket.id)
  }

  #close(socket: Socket, failure: Failure): void {
    socket.isDead = true
    if (!this.#remove(socket)) return
    this.step({ type: "closed", id: socket.id, failure })
    if (this.active === null) this.#tick()
  }

  #send(request: Request): void {
    const [socket, sentAt] = [this.active, this.now]
    if (socket === null || !this.#requests.has(request)) return
    const { kind, node } = socket
    request.firstSentAt = Math.min(request.firstSentAt, sentAt)
    request.sentAt = sentAt
    request.sentOn = socket
    socket.unanswered += 1
    if (!node.isUp || (kind === "stream" && node.upgrades === "drop")) {
      return this.#after(1, () => this.#close(socket, "failed"))
    }
    this.#afterWork("request", node.responseMillis, () => {
      if (socket.isDead) return
      socket.unanswered -= 1
      if (!node.isFailing) return this.#complete(request, socket, sentAt)
      if (request.sentAt !== sentAt) return
      this.#after(Math.min(1_000, 50 * 2 ** request.failures++), () => request.sentAt === sentAt && this.#send(request))
      if (request.failures >= 2) this.step({ type: "failing", id: socket.id })
    })
  }

  #complete(request: Request, socket: Socket, sentAt: number): void {
    if (!this.#requests.delete(request)) return
    this.completed += 1
    if (request.isAcquire === true) this.#acquires += 1
    this.#hasProgress ||= socket === this.active
    this.#hasNewWait = false
    this.#delayMillis = Math.max(this.#delayMillis, this.now - request.startedAt)
    request.onDone?.()
    if (request.isRenewal !== true) return
    this.#renewedAt = sentAt
    const dueMillis = Math.max(0, sentAt + Math.floor(this.#ttlMillis / 3) - this.now)
    this.#after(dueMillis, () => this.#renewedAt === sentAt && this.#renew())
  }
}
