/**
 * Connects the real client library to the RPC streams of simulated nodes. The in-memory links close when their node
 * stops, and may stall or drop responses. A client may also be partitioned from all nodes for a while.
 */
import { type Cause, Clock, Deferred, Effect, Queue, Stream } from "effect"
import * as BatchCodec from "../../../src/api/rpc/BatchCodec.ts"
import type * as StreamProtocol from "../../../src/api/rpc/StreamProtocol.ts"
import { NoAnswer } from "../../../src/client/ClientErrors.ts"
import { ClientTransport } from "../../../src/client/transport/ClientTransport.ts"
import { failWhenDenied } from "../../../src/server/access/AuthorizationGuard.ts"
import { pickAt } from "../../../src/sim/FaultSchedule.ts"
import type { Rng } from "../../../src/sim/Rng.ts"
import type { Scenario } from "../../../src/sim/Scenario.ts"
import { callerOf, type Keyring } from "./ClientAuth.ts"
import type { NodeCluster } from "./NodeCluster.ts"
import type { NodeHost, Running } from "./NodeHost.ts"
import type { SimClock } from "./SimClock.ts"

/** The machine of one client. */
export interface ClientHost {
  readonly name: string
  readonly clock: SimClock
  /** The account whose key the client uses, or null. */
  readonly account: string | null
  /** Whether the client is partitioned from all nodes. */
  isPartitioned: boolean
}

interface ClientConnection {
  readonly client: ClientHost
  readonly host: NodeHost
  /** Whether responses are dropped, although requests still reach the node. */
  dropsResponses: boolean
  /** Whether the connection has dropped a message in either direction. */
  isBroken: boolean
  /** The delay of each response. */
  readonly delayMillis: number
  readonly end: Effect.Effect<unknown>
}

export class ClientLinks {
  isPerfect = false
  ended = 0
  clientPartitions = 0
  readonly #cluster: NodeCluster
  readonly #scenario: Scenario
  readonly #rng: Rng
  readonly #keyring: Keyring
  readonly #connections = new Set<ClientConnection>()

  constructor(cluster: NodeCluster, keyring: Keyring, scenario: Scenario, rng: Rng) {
    this.#cluster = cluster
    this.#scenario = scenario
    this.#keyring = keyring
    this.#rng = rng
  }

  /** Closes the links of nodes that are down. Occasionally closes another link, or starts dropping its responses. */
  readonly injectFaults: Effect.Effect<void> = Effect.suspend(() => {
    const ending = [...this.#connections].filter(({ host }) => host.running === undefined)
    const some = [...this.#connections]
    if (!this.isPerfect && some.length > 0 && this.#rng.chance(0.01)) {
      const connection = pickAt(some, this.#rng.next())
      if (this.#rng.chance(0.5)) connection.dropsResponses = true
      else ending.push(connection)
    }
    if (this.isPerfect) {
      ending.push(
        ...some.filter((connection) => connection.dropsResponses || connection.isBroken || connection.delayMillis > 1)
      )
    }
    this.ended += ending.length
    return Effect.forEach(ending, ({ end }) => end, { discard: true })
  })

  /**
   * Partitions a client without an error on either side. The client eventually times out and reconnects, which fails
   * until the partition heals.
   */
  partition(client: ClientHost, millis: number): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (this.isPerfect || client.isPartitioned) return Effect.void
      this.clientPartitions += 1
      client.isPartitioned = true
      const over = Effect.sync(() => {
        client.isPartitioned = false
      })
      return Effect.andThen(Effect.sleep(millis), over)
    })
  }

  transportOf(client: ClientHost): ClientTransport["Service"] {
    return ClientTransport.of({
      nodes: this.#cluster.hosts.map(({ at }) => addressOf(at)),
      followsLeader: true,
      watch: () => Stream.empty,
      connect: (address, onResponse) => this.#connect(client, address, onResponse)
    })
  }

  #connect(client: ClientHost, address: string, onResponse: (outcomes: ReadonlyArray<StreamProtocol.Outcome>) => void) {
    return Effect.gen({ self: this }, function*() {
      const host = this.#cluster.hosts[Number(address.split(":")[1]) - portsFrom]
      const running = host?.running
      if (this.#isLost(client) || !host || !running) {
        return yield* new NoAnswer({ address, why: "connection refused" })
      }
      const caller = yield* this.#authenticate(running, client, address)
      const ended = Deferred.makeUnsafe<never, NoAnswer>()
      const end = Deferred.fail(ended, new NoAnswer({ address, why: "ended the connection" }))
      const connection: ClientConnection = {
        client,
        host,
        dropsResponses: false,
        isBroken: false,
        delayMillis: this.#delayMillis(),
        end
      }
      this.#connections.add(connection)
      yield* Effect.addFinalizer(() => Effect.sync(() => this.#connections.delete(connection)))
      const responses = yield* Queue.unbounded<Uint8Array, Cause.Done>()
      const operate = yield* running.clientStreams.open({
        caller,
        send: (outcomes) => void Queue.offerUnsafe(responses, outcomes.slice()),
        ended: () => void Queue.endUnsafe(responses)
      })
      yield* Stream.fromQueue(responses).pipe(
        Stream.runForEach((bytes) => this.#deliver(connection, () => onResponse(BatchCodec.outcomes.decode(bytes)))),
        Effect.andThen(end),
        Effect.provideService(Clock.Clock, host.clock.clock),
        Effect.forkScoped({ startImmediately: true })
      )
      const { guard } = running.auth
      if (guard !== null && guard.authorize(caller, "whoAmI") === null) {
        yield* Effect.forkScoped(Effect.andThen(Effect.exit(failWhenDenied(guard, caller, "whoAmI")), end))
      }
      const send = (groups: ReadonlyArray<StreamProtocol.Group>) => {
        if (host.running !== running) return Effect.never
        return this.#loses(connection) ? Effect.void : Effect.sync(() => operate(BatchCodec.batch.encode(groups)))
      }
      const hasOtherKey = Effect.sync(() => callerOf(this.#keyring, client).key !== caller.key)
      return { address, send, ended: Deferred.await(ended), hasOtherKey }
    })
  }

  #authenticate({ auth: { authenticate } }: Running, client: ClientHost, address: string) {
    const caller = callerOf(this.#keyring, client)
    const refused = new NoAnswer({ address, why: "ended the connection" })
    return Effect.flatMap(authenticate(caller), (isIn) => isIn ? Effect.succeed(caller) : Effect.fail(refused))
  }

  /** Delivers after the link's delay, and not while the client is paused. */
  #deliver(connection: ClientConnection, onResponse: () => void): Effect.Effect<void> {
    const delivered = Effect.sync(() => {
      if (!this.#loses(connection) && !connection.dropsResponses) onResponse()
    })
    return Effect.sleep(connection.delayMillis).pipe(
      Effect.andThen(connection.client.clock.awake),
      Effect.andThen(delivered)
    )
  }

  /** TCP never delivers data after a gap, so a link that has dropped a message stays silent until it is closed. */
  #loses(connection: ClientConnection): boolean {
    connection.isBroken ||= this.#isLost(connection.client)
    return connection.isBroken
  }

  #isLost({ isPartitioned }: ClientHost): boolean {
    return isPartitioned && !this.isPerfect
  }

  /** Draws a connection's delay. Some connections are so slow that much of a lease passes before a response arrives. */
  #delayMillis(): number {
    const { clients: { ttlMillis }, delayMillisMax } = this.#scenario
    if (this.isPerfect) return 1
    return Math.ceil(this.#rng.next() * (this.#rng.chance(0.25) ? ttlMillis / 2 : delayMillisMax))
  }
}

const portsFrom = 7081

const addressOf = (at: number): string => `127.0.0.1:${portsFrom + at}`
