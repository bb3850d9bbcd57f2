/**
 * A model of a client and its nodes, in virtual time. It drives a connection manager as the specification prescribes,
 * and records the transcript.
 */
import { ConnectionManager, noLoad } from "../../../src/client/manager/ConnectionManager.ts"
import { never } from "../../../src/client/manager/Constants.ts"
import type { Action, Event, Failure, Kind, NodeState, Options } from "../../../src/client/manager/Events.ts"

export const healthy = {
  isUp: true,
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

type Node = typeof healthy & { readonly id: string }

interface Socket {
  readonly id: number
  readonly node: Node
  readonly kind: Kind
  isOpen: boolean
  isDead: boolean
  unanswered: number
}

interface Request {
  readonly isRenewal: boolean
  firstSentAt: number
  sentAt: number
  failures: number
}

export interface Setup extends Partial<Options> {
  readonly nodes?: number
  /** Whether the only address is a round-robin load balancer. */
  readonly isBalanced?: boolean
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
  now = 0
  completed = 0
  isLost = false
  readonly #manager: ConnectionManager
  readonly #actions: Array<Action> = []
  readonly #requests = new Set<Request>()
  readonly #timers: Array<{ readonly at: number; readonly run: () => void }> = []
  #tickAt = never
  #ttlMillis = never
  #renewedAt = 0
  #waits = 0
  #hasProgress = false
  #hasNewWait = false
  #turn = 0

  constructor({ isBalanced = false, nodes = 3, ...chosen }: Setup) {
    const options = { canStream: true, canFallBack: true, keepsSpare: true, seed: 1, ...chosen }
    this.nodes = ["a", "b", "c", "d", "e"].slice(0, nodes).map((id) => ({ ...healthy, id }))
    this.#manager = new ConnectionManager(options)
    this.transcript.push(JSON.stringify(options))
    this.step({ type: "addresses", addresses: isBalanced ? ["balancer"] : this.nodes.map(({ id }) => id) })
  }

  get connected(): ReadonlyArray<Node> {
    return [...this.sockets.values()].filter(({ isOpen }) => isOpen).map(({ node }) => node)
  }

  count(type: Action["type"]): number {
    return this.actions.filter((action) => action.type === type).length
  }

  run(millis: number): void {
    const end = this.now + millis
    while (true) {
      const at = Math.min(this.#timers[0]?.at ?? never, this.#tickAt)
      if (at > end) break
      this.now = Math.max(this.now, at)
      if (at === this.#tickAt) this.#tick()
      else this.#timers.shift()!.run()
    }
    this.now = end
    this.actions = this.#actions.splice(0)
  }

  /** Stops the client's process. Its timer then fires before it reads any response. */
  pause(millis: number): void {
    this.now += millis
    this.#tick()
  }

  request(isRenewal = false): void {
    const request = { isRenewal, firstSentAt: never, sentAt: never, failures: 0 }
    this.#requests.add(request)
    this.#send(request)
    if (this.active === null && this.#requests.size === 1) this.#tick()
    else this.#tickSoon()
  }

  /** Sends 20 requests per second. */
  beBusy(millis: number, intervalMillis = 50): void {
    for (let at = 0; at < millis; at += intervalMillis) this.#after(at, () => this.request())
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

  step(event: Event): void {
    const actions = this.#manager.step(this.now, event)
    const { tickMillis } = this.#manager
    const defaults = new Map(Object.entries(noLoad).map(([key, value]) => [key, String(value)]))
    const fields = Object.entries(event).filter(([key, value]) => defaults.get(key) !== String(value))
    const texts = actions.map((action) => Object.values(action).join(" "))
    this.transcript.push(JSON.stringify([this.now, Object.fromEntries(fields), texts, tickMillis]))
    this.#tickAt = Math.min(this.#tickAt, this.now + tickMillis)
    this.#actions.push(...actions)
    for (const action of actions) this.#perform(action)
  }

  #after(millis: number, run: () => void): void {
    const at = this.now + millis
    if (millis < never) this.#timers.splice(this.#timers.findLastIndex((timer) => timer.at <= at) + 1, 0, { at, run })
  }

  #tickSoon(): void {
    this.#tickAt = Math.min(this.#tickAt, this.now + this.#manager.requestTickMillis)
  }

  #tick(): void {
    const requests = [...this.#requests]
    const renewals = requests.filter(({ isRenewal }) => isRenewal).length
    const leaseMillis = Math.max(0, this.#renewedAt + 0.9 * this.#ttlMillis - this.now)
    const [hasProgress, hasNewWait] = [this.#hasProgress, this.#hasNewWait]
    this.isLost ||= leaseMillis === 0
    this.#hasProgress = this.#hasNewWait = false
    this.#tickAt = never
    this.step({
      type: "tick",
      sessions: Number(this.#ttlMillis < never),
      waits: this.#waits,
      requests: requests.length,
      renewals,
      hasProgress,
      hasNewWait,
      oldestMillis: Math.max(0, ...requests.map(({ firstSentAt }) => this.now - firstSentAt)),
      ttlMillis: this.#ttlMillis,
      leaseMillis: renewals > 0 ? leaseMillis : never,
      undrained: [...this.sockets.values()].filter(({ unanswered }) => unanswered > 0).map(({ id }) => id)
    })
  }

  #renew(): void {
    if (this.#ttlMillis < never && ![...this.#requests].some(({ isRenewal }) => isRenewal)) this.request(true)
  }

  #perform(action: Action): void {
    if (action.type === "dial") this.#dial(action.id, action.address, action.kind)
    else if (action.type === "renew") this.#renew()
    else if (action.type === "resend") {
      for (const request of this.#requests) if (this.now - request.sentAt >= action.ageMillis) this.#send(request)
    } else if (action.type !== "fallback") this.#performOn(this.sockets.get(action.id)!, action.type)
  }

  #performOn(socket: Socket, type: "switch" | "move" | "ping" | "drain" | "close"): void {
    if (type === "ping") {
      if (!socket.isDead) this.#after(socket.node.pongMillis, () => this.step({ type: "pong", id: socket.id }))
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

  #dial(id: number, address: string, kind: Kind): void {
    const node = this.nodes.find((each) => each.id === address) ?? this.routes.shift() ??
      this.nodes[this.#turn++ % this.nodes.length]!
    const socket = { id, node, kind, isOpen: false, isDead: false, unanswered: 0 }
    const upgrades = kind === "stream" ? node.upgrades : "accept"
    this.sockets.set(id, socket)
    if (!node.isUp && kind !== "http") return this.#after(1, () => this.#close(socket, "unreachable"))
    if (upgrades === "hang") return
    this.#after(kind === "http" ? node.httpDialMillis : node.handshakeMillis, () => {
      if (!this.sockets.has(id)) return
      if (upgrades !== "accept" && upgrades !== "drop") return this.#close(socket, upgrades)
      socket.isOpen = true
      if (kind === "probe") this.#remove(socket)
      this.step({ type: "opened", id, ...this.#stateOf(socket) })
    })
  }

  #stateOf({ kind, node }: Socket): NodeState {
    return kind === "stream"
      ? { node: node.id, leader: this.leader, isReady: node.isReady, idleMillis: 30_000 }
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
    socket.unanswered += 1
    if (!node.isUp || (kind === "stream" && node.upgrades === "drop")) {
      return this.#after(1, () => this.#close(socket, "failed"))
    }
    this.#after(node.responseMillis, () => {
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
    this.#hasProgress ||= socket === this.active
    this.#hasNewWait = false
    if (!request.isRenewal) return
    this.#renewedAt = sentAt
    const dueMillis = Math.max(0, sentAt + Math.floor(this.#ttlMillis / 3) - this.now)
    this.#after(dueMillis, () => this.#renewedAt === sentAt && this.#renew())
  }
}
