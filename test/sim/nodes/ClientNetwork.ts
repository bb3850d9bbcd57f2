/**
 * The network between clients and nodes, for all protocols. Like TCP, a connection keeps its messages in order, and
 * delivers those in flight even after its client has closed it. A connection may be slow, stall, drop its responses or
 * be reset, and a client may be partitioned from all nodes.
 */
import { type Cause, Effect, Queue, type Scope } from "effect"
import type { Rng } from "../../../src/sim/Rng.ts"
import type { NodeCluster } from "./NodeCluster.ts"
import type { NodeHost, Running } from "./NodeHost.ts"
import type { NodeScenario } from "./NodeScenario.ts"
import type { NodeStats } from "./NodeStats.ts"
import type { SimClock } from "./SimClock.ts"
import type { VirtualTime } from "./VirtualTime.ts"

/** The machine of one client. */
export interface ClientHost {
  readonly name: string
  readonly clock: SimClock
  /** The account whose key the client uses, or null. */
  readonly account: string | null
  /** Whether the client's connections have no faults other than those of the nodes and the load balancer. */
  readonly isHealthy: boolean
  /** Whether the client's load balancer sometimes rejects requests and drops connections. */
  readonly hasFaultyBalancer: boolean
  /** Whether the client is partitioned from all nodes. */
  isPartitioned: boolean
}

/** One end of a connection. The queue ends when the other end has closed. */
export interface Socket<In, Out> {
  readonly incoming: Queue.Dequeue<In, Cause.Done>
  readonly send: (message: Out) => void
}

export type Serve<In, Out> = (node: Running, socket: Socket<In, Out>) => Effect.Effect<unknown, Cause.Done, Scope.Scope>

interface Direction {
  /** When the latest message arrives. */
  dueAt: number
  /** TCP never delivers data after a gap, so a direction that has dropped a message stays silent. */
  isBroken: boolean
}

interface Connection {
  readonly client: ClientHost
  readonly host: NodeHost
  readonly isBalanced: boolean
  readonly requests: Direction
  readonly responses: Direction
  readonly responseMillis: number
  readonly reset: () => void
}

interface Dependencies {
  readonly cluster: NodeCluster
  readonly scenario: NodeScenario
  readonly stats: NodeStats
  readonly time: VirtualTime
  readonly rng: Rng
}

/** The port of the load balancer, which selects a running node for each connection. */
export const balancerPort = 8080

/** The interval of the load balancer's health checks, and how long a node may fail them. */
const [checkMillis, unreadyMillisMax] = [500, 2_000]

/** Long enough for a client to retry a rejected request, which it does after a second. */
const rejectionPeriodMillis = 2_000

export class ClientNetwork {
  readonly #deps: Dependencies
  /** The connections that their clients have not closed. */
  readonly #open = new Set<Connection>()
  /** When each node last passed a health check. */
  readonly #readyAt = new Map<NodeHost, number>()
  #rejectsUntil = 0

  constructor(deps: Dependencies) {
    this.#deps = deps
    if (deps.scenario.scope === "minority") this.#checkHealth()
  }

  connectionsOf(client: ClientHost): number {
    return [...this.#open].filter((connection) => connection.client === client).length
  }

  /** Opens a connection that closes with the scope. Returns null if the connection is refused. */
  dial<Request, Response>(client: ClientHost, port: number, serve: Serve<Request, Response>, isPlainHttp = false) {
    return Effect.gen({ self: this }, function*() {
      const { stats } = this.#deps
      const [host, isBalanced] = [this.#hostAt(port, isPlainHttp), port === balancerPort]
      const running = host?.running
      if (client.isPartitioned || host === undefined || running === undefined) return null
      const toNode = yield* Queue.unbounded<Request, Cause.Done>()
      const toClient = yield* Queue.unbounded<Response, Cause.Done>()
      const [requests, responses] = [{ dueAt: 0, isBroken: false }, { dueAt: 0, isBroken: false }]
      const reset = () => void Queue.endUnsafe(toClient)
      const connection = {
        client,
        host,
        isBalanced,
        requests,
        responses,
        reset,
        responseMillis: this.#drawDelay(client)
      }
      const close = () => {
        this.#open.delete(connection)
        this.#transmit(connection, requests, () => Queue.endUnsafe(toNode))
      }
      yield* Effect.acquireRelease(Effect.sync(() => this.#open.add(connection)), () => Effect.sync(close))
      if (isBalanced) stats.balancedConnections += 1
      const respond = (message: Response) => {
        if (host.running === running) this.#send(connection, responses, () => Queue.offerUnsafe(toClient, message))
      }
      this.#transmit(
        connection,
        requests,
        () =>
          running.fork(Effect.ignore(Effect.scoped(serve(running, { incoming: toNode, send: respond }))))
            .addObserver(() => this.#transmit(connection, responses, reset))
      )
      const send = (message: Request) =>
        this.#send(connection, requests, () => {
          if (!this.#open.has(connection)) stats.lateRequests += 1
          Queue.offerUnsafe(toNode, message)
        })
      return { incoming: toClient, send } satisfies Socket<Response, Request>
    })
  }

  /** Occasionally resets a connection, stalls its requests, or starts dropping its responses. */
  injectFaults(): void {
    const { cluster, rng, stats, time } = this.#deps
    if (cluster.isOver || !rng.chance(0.015)) return
    const faulty = [...this.#open].filter(({ client }) => !client.isHealthy)
    if (faulty.length === 0) return
    const { requests, reset, responses } = rng.pick(faulty)
    const fault = rng.pick(["reset", "stall", "mute"])
    if (fault === "stall") requests.dueAt = Math.max(requests.dueAt, time.now() + rng.between(100, stallMillisMax))
    else if (fault === "mute") responses.isBroken = true
    else {
      stats.linksEnded += 1
      reset()
    }
  }

  /** Resets the connections that are broken or slow. */
  heal(): void {
    for (const { requests, reset, responseMillis, responses } of this.#open) {
      if (requests.isBroken || responses.isBroken || responseMillis > 0) reset()
    }
  }

  /** Partitions a client without an error on either side. */
  partition(client: ClientHost, millis: number): void {
    const { cluster, stats, time } = this.#deps
    if (cluster.isOver || client.isPartitioned) return
    stats.clientPartitions += 1
    client.isPartitioned = true
    time.after(millis, () => void (client.isPartitioned = false))
  }

  /** The load balancer drops its connections and rejects requests for a while, as during its own deployment. */
  reconfigureBalancer(millis: number): void {
    this.#rejectsUntil = this.#deps.time.now() + millis
    for (const { client, isBalanced, reset } of this.#open) if (isBalanced && client.hasFaultyBalancer) reset()
  }

  /**
   * The status with which the load balancer rejects a request to this port, or null. A healthy client has no other
   * faults, so some of its requests are rejected in every other period. Without the calm periods no bound would hold,
   * because each retry could be rejected too.
   */
  rejectionOf({ hasFaultyBalancer, isHealthy }: ClientHost, port: number): number | null {
    const { cluster, rng, stats, time } = this.#deps
    const isCalm = !isHealthy || cluster.isOver || Math.floor(time.now() / rejectionPeriodMillis) % 2 === 0
    const rate = time.now() < this.#rejectsUntil ? 0.5 : isCalm ? 0 : 0.4
    if (port !== balancerPort || !hasFaultyBalancer || !rng.chance(rate)) return null
    stats.gatewayRejections += 1
    return rng.pick([401, 404, 404, 502])
  }

  #checkHealth(): void {
    const { cluster, time } = this.#deps
    time.after(checkMillis, () => this.#checkHealth())
    for (const host of cluster.hosts) if (host.isReady) this.#readyAt.set(host, time.now())
  }

  /**
   * Over plain HTTP, each retry can reach the faulty node again, so no bound holds without health checks. A stream must
   * leave that node by itself.
   */
  #hostAt(port: number, isPlainHttp: boolean): NodeHost | undefined {
    const { cluster: { hosts }, rng, time } = this.#deps
    if (port !== balancerPort) return hosts.find(({ httpPort, rpcPort }) => port === httpPort || port === rpcPort)
    const up = hosts.filter(({ running }) => running !== undefined)
    const ready = up.filter((host) => time.now() - (this.#readyAt.get(host) ?? -Infinity) <= unreadyMillisMax)
    return up.length === 0 ? undefined : rng.pick(isPlainHttp && ready.length > 0 ? ready : up)
  }

  #send(connection: Connection, direction: Direction, deliver: () => void): void {
    direction.isBroken ||= connection.client.isPartitioned && !this.#deps.cluster.isOver
    if (!direction.isBroken) this.#transmit(connection, direction, deliver)
  }

  #transmit({ client, host, requests, responseMillis }: Connection, direction: Direction, deliver: () => void): void {
    const { time } = this.#deps
    const [{ clock }, millis] = direction === requests ? [host, 1] : [client, 1 + responseMillis]
    direction.dueAt = Math.max(direction.dueAt, time.now() + millis + (host.drawLinkDelay?.() ?? 0))
    time.after(direction.dueAt - time.now(), () => clock.whenAwake(deliver))
  }

  /** Some connections are so slow that much of a lease passes before a response arrives. */
  #drawDelay({ isHealthy }: ClientHost): number {
    const { cluster, rng, scenario: { clients: { ttlMillis }, delayMillisMax } } = this.#deps
    if (isHealthy || cluster.isOver) return 0
    return Math.floor(rng.next() * (rng.chance(0.25) ? ttlMillis / 2 : delayMillisMax))
  }
}

const stallMillisMax = 2_000
