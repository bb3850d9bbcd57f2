/**
 * Three scripted nodes for the streaming transport, in memory and on the test clock. Each has its own address, and
 * `balancer` reaches them in turn. They respond at once, except to `free` and to a wait for the lock `busy`.
 */
import { type Cause, Context, Effect, Layer, Logger, Option, Queue, Random, Stream } from "effect"
import { TestClock } from "effect/testing"
import { kind } from "../../../src/api/ProblemKinds.ts"
import type { Group, Outcome } from "../../../src/api/rpc/StreamProtocol.ts"
import { NoAnswer } from "../../../src/client/ClientErrors.ts"
import type { EngineOptions } from "../../../src/client/ClientOptions.ts"
import { LeaseClock, MachineUptime } from "../../../src/client/LeaseClock.ts"
import { LockClient } from "../../../src/client/LockClient.ts"
import { ClientTransport, type Link } from "../../../src/client/transport/ClientTransport.ts"
import { decodeResponse, encodeRequest } from "../../../src/client/transport/streaming/Messages.ts"
import { DialFailed, type DialSocket } from "../../../src/client/transport/streaming/MessageSocket.ts"
import { withStreaming } from "../../../src/client/transport/streaming/StreamingTransport.ts"

export interface Request {
  readonly id: number
  readonly op: string
  readonly name?: string
  readonly session?: string
  readonly seq?: number
  readonly owner?: string
  readonly waitMs?: number
  readonly heldBack?: number
  readonly failed?: number
  readonly losses?: ReadonlyArray<{ readonly cause: string }>
}

export interface Peer {
  readonly nodeId: string
  readonly messages: Array<ReadonlyArray<Request>>
  readonly push: (item: unknown) => void
  readonly close: () => void
}

export const pass = (millis: number) => Effect.replicateEffect(TestClock.adjust(50), millis / 50, { discard: true })

const rejection = ({ id }: Request, fault: "wiped" | "revoked") => ({
  id,
  ...kind("unauthenticated"),
  detail: "",
  ...fault === "revoked" && { keyKnown: true }
})

export class ScriptedNodes {
  readonly peers = new Set<Peer>()
  /**
   * A slow node responds only to pings, and a frozen node to nothing. `wiped` rejects the key of each request as
   * unknown, and `revoked` as known.
   */
  readonly faults = new Map<string, "slow" | "frozen" | "unready" | "wiped" | "revoked">()
  readonly clusterIds = new Map<string, string>()
  readonly httpRequests: Array<Request> = []
  readonly logs: Array<string> = []
  readonly limits = {
    messageBytes: 1_048_576,
    messageRequests: 1_024,
    idleMs: 30_000,
    losses: 32,
    sessions: null as number | null
  }
  /** The client takes a value ahead of the test's clock for a suspend of the machine. */
  uptimeMillis = 0
  /** The nodes that the balancer selects, repeatedly. */
  rotation = ["node1", "node2", "node3"]
  leaderId = "node1"
  readonly leaderless = new Set<string>()
  handshake: DialFailed["kind"] | "hangs" | "succeeds" = "succeeds"
  /** Called for each HTTP connection, which fails if the result is false. */
  onHttp = (): boolean => true
  /** The duration of a handshake, except with a wiped node. */
  handshakeMillis = 0
  isRemote = false
  /** Returns the responses that replace the default response to a request on a stream. */
  intercept: (request: Request) => ReadonlyArray<object> | undefined = () => undefined
  dials = 0
  /** The requests on streams, without pings, and the node that received the latest. */
  requests = 0
  active: string | null = null
  #sessions = 0

  get connected(): ReadonlyArray<string> {
    return [...this.peers].map(({ nodeId }) => nodeId)
  }

  get peer(): Peer {
    return [...this.peers].at(-1)!
  }

  /** Sends the current state of each node to its clients. */
  announce(peers: Iterable<Peer> = this.peers): void {
    const { limits } = this
    for (const { nodeId, push } of peers) {
      const [clusterId, ready] = [this.clusterIds.get(nodeId), this.faults.get(nodeId) !== "unready"]
      const leaderId = this.leaderless.has(nodeId) ? null : this.leaderId
      push({ event: "node", nodeId, clusterId, leaderId, ready, limits })
    }
  }

  /** Creates a client with a TTL of 5 seconds. */
  client(nodes: ReadonlyArray<string> = ["balancer"], options: EngineOptions = {}) {
    const logger = Logger.make(({ logLevel, message }) => void this.logs.push(`${logLevel}: ${String(message)}`))
    return LockClient.layer({ ttl: "5 seconds", ...options }).pipe(
      Layer.provide([Layer.succeed(ClientTransport, withStreaming(this.#http(nodes), this.#dial)), LeaseClock.layer]),
      Layer.provide([Layer.succeed(MachineUptime, () => this.uptimeMillis), Logger.layer([logger])]),
      Layer.build,
      Random.withSeed(1),
      Effect.map(Context.get(LockClient))
    )
  }

  #respond({ id, name, op, waitMs }: Request) {
    if (op === "open") return [{ id, status: 201, session: `session${++this.#sessions}` }]
    if (op === "free") return []
    if (op === "check") return [{ id, status: 200, valid: true }]
    if (op === "renew") return [{ id, status: 200, ttlMs: 5_000, expiresInMs: 5_000 }]
    if (op === "release") return [{ id, status: 200, released: true }]
    if (op !== "acquire") return [{ id, status: 204 }]
    return name === "busy" && waitMs !== 0 ? [] : [{ id, status: 200, token: id, expiresInMs: 5_000 }]
  }

  readonly #dial: DialSocket = (address) =>
    Effect.gen({ self: this }, function*() {
      const nodeId = address === "balancer" ? this.rotation[this.dials % this.rotation.length]! : address
      this.dials += 1
      if (this.handshakeMillis > 0 && this.faults.get(nodeId) !== "wiped") yield* Effect.sleep(this.handshakeMillis)
      if (this.handshake === "hangs" || this.faults.get(nodeId) === "frozen") return yield* Effect.never
      if (this.handshake !== "succeeds") return yield* new DialFailed({ kind: this.handshake, why: "scripted" })
      const queue = yield* Queue.unbounded<string, Cause.Done>()
      const push = (item: unknown) => void Queue.offerUnsafe(queue, JSON.stringify([item]))
      const peer: Peer = { nodeId, messages: [], push, close: () => Queue.endUnsafe(queue) }
      yield* Effect.addFinalizer(() => Effect.sync(() => this.peers.delete(peer)))
      this.peers.add(peer)
      this.announce([peer])
      return {
        messages: Stream.fromQueue(queue),
        send: (message) => Effect.sync(() => this.#receive(peer, JSON.parse(message)))
      }
    })

  #receive({ messages, nodeId, push }: Peer, requests: ReadonlyArray<Request>): void {
    messages.push(requests)
    const count = requests.filter(({ op }) => op !== "ping").length
    this.requests += count
    if (count > 0) this.active = nodeId
    const fault = this.faults.get(nodeId)
    if (fault === "wiped" || fault === "revoked") return requests.forEach((request) => push(rejection(request, fault)))
    const served = requests.filter(({ op }) => fault !== "frozen" && (fault !== "slow" || op === "ping"))
    for (const request of served) (this.intercept(request) ?? this.#respond(request)).forEach(push)
  }

  #http(nodes: ReadonlyArray<string>): ClientTransport["Service"] {
    const connect: ClientTransport["Service"]["connect"] = (address, onOutcomes) =>
      this.faults.get(address) === "frozen" ? Effect.never : Effect.succeed<Link>({
        address,
        isPooled: true,
        ended: Effect.never,
        send: (groups) => Effect.sync(() => onOutcomes(groups.flatMap((group) => this.#serveHttp(address, group))))
      }).pipe(Effect.filterOrFail(() => this.onHttp(), () => new NoAnswer({ address, why: "the HTTP error" })))
    return {
      nodes: [...nodes],
      nodesNow: Effect.sync(() => [...nodes]),
      followsLeader: false,
      isRemote: this.isRemote,
      connect,
      watch: () => Stream.never
    }
  }

  #serveHttp(nodeId: string, group: Group): ReadonlyArray<Outcome> {
    const fault = this.faults.get(nodeId)
    return group.operations.flatMap((operation) => {
      const request: Request = JSON.parse(encodeRequest(group, operation))
      this.httpRequests.push(request)
      const items = fault === "slow" ? [] : fault === "wiped" ? [rejection(request, fault)] : this.#respond(request)
      return items.map((item) => Option.getOrThrow(decodeResponse(operation._tag, item.id, item)))
    })
  }
}
