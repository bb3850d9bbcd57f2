/**
 * Connects the real client library to the RPC streams of simulated nodes. The in-memory links close when their node
 * stops, and may stall or drop responses. A client may also be partitioned from all nodes for a while.
 */
import { type Cause, Clock, Deferred, Effect, Queue, Stream } from "effect"
import type * as Conversation from "../../../src/api/rpc/Conversation.ts"
import * as Packed from "../../../src/api/rpc/Packed.ts"
import { NoAnswer } from "../../../src/client/ClientErrors.ts"
import { ClientTransport } from "../../../src/client/transport/ClientTransport.ts"
import { untilRefused } from "../../../src/server/access/Guard.ts"
import { pickAt } from "../../../src/sim/Fault.ts"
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
  /** The client is partitioned from all nodes. */
  isCutOff: boolean
}

interface Line {
  readonly client: ClientHost
  readonly host: NodeHost
  /** Requests reach the node, but responses are dropped. */
  isUnheard: boolean
  /** The link has dropped a message in either direction. */
  isBroken: boolean
  /** The delay of each response. */
  readonly delayMillis: number
  readonly end: Effect.Effect<unknown>
}

export class ClientLinks {
  isPerfect = false
  ended = 0
  cutOffs = 0
  readonly #cluster: NodeCluster
  readonly #scenario: Scenario
  readonly #rng: Rng
  readonly #keyring: Keyring
  readonly #lines = new Set<Line>()

  constructor(cluster: NodeCluster, keyring: Keyring, scenario: Scenario, rng: Rng) {
    this.#cluster = cluster
    this.#scenario = scenario
    this.#keyring = keyring
    this.#rng = rng
  }

  /** Closes the links of nodes that are down. Occasionally closes another link, or starts dropping its responses. */
  readonly meddle: Effect.Effect<void> = Effect.suspend(() => {
    const ending = [...this.#lines].filter(({ host }) => host.running === undefined)
    const some = [...this.#lines]
    if (!this.isPerfect && some.length > 0 && this.#rng.chance(0.01)) {
      const line = pickAt(some, this.#rng.next())
      if (this.#rng.chance(0.5)) line.isUnheard = true
      else ending.push(line)
    }
    if (this.isPerfect) ending.push(...some.filter((line) => line.isUnheard || line.isBroken || line.delayMillis > 1))
    this.ended += ending.length
    return Effect.forEach(ending, ({ end }) => end, { discard: true })
  })

  /**
   * Partitions a client without an error on either side. The client eventually times out and reconnects, which fails
   * until the partition heals.
   */
  cutOff(client: ClientHost, millis: number): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (this.isPerfect || client.isCutOff) return Effect.void
      this.cutOffs += 1
      client.isCutOff = true
      const over = Effect.sync(() => {
        client.isCutOff = false
      })
      return Effect.andThen(Effect.sleep(millis), over)
    })
  }

  transportOf(client: ClientHost): ClientTransport["Service"] {
    return ClientTransport.of({
      nodes: this.#cluster.hosts.map(({ at }) => addressOf(at)),
      followsLeader: true,
      watch: () => Stream.empty,
      connect: (address, hear) => this.#connect(client, address, hear)
    })
  }

  #connect(client: ClientHost, address: string, hear: (outcomes: ReadonlyArray<Conversation.Outcome>) => void) {
    return Effect.gen({ self: this }, function*() {
      const host = this.#cluster.hosts[Number(address.split(":")[1]) - portsFrom]
      const running = host?.running
      if (this.#isLost(client) || !host || !running) {
        return yield* new NoAnswer({ address, why: "connection refused" })
      }
      const caller = yield* this.#meet(running, client, address)
      const ended = Deferred.makeUnsafe<never, NoAnswer>()
      const end = Deferred.fail(ended, new NoAnswer({ address, why: "ended the connection" }))
      const line: Line = { client, host, isUnheard: false, isBroken: false, delayMillis: this.#delayMillis(), end }
      this.#lines.add(line)
      yield* Effect.addFinalizer(() => Effect.sync(() => this.#lines.delete(line)))
      const told = yield* Queue.unbounded<Uint8Array, Cause.Done>()
      const operate = yield* running.conversations.open({
        caller,
        tell: (outcomes) => void Queue.offerUnsafe(told, outcomes.slice()),
        ended: () => void Queue.endUnsafe(told)
      })
      yield* Stream.fromQueue(told).pipe(
        Stream.runForEach((bytes) => this.#deliver(line, () => hear(Packed.outcomes.decode(bytes)))),
        Effect.andThen(end),
        Effect.provideService(Clock.Clock, host.clock.clock),
        Effect.forkScoped({ startImmediately: true })
      )
      const { guard } = running.doorway
      if (guard !== null && guard.refusalOf(caller, "whoAmI") === null) {
        yield* Effect.forkScoped(Effect.andThen(Effect.exit(untilRefused(guard, caller, "whoAmI")), end))
      }
      const send = (groups: ReadonlyArray<Conversation.Group>) => {
        if (host.running !== running) return Effect.never
        return this.#loses(line) ? Effect.void : Effect.sync(() => operate(Packed.batch.encode(groups)))
      }
      const hasOtherKey = Effect.sync(() => callerOf(this.#keyring, client).key !== caller.key)
      return { address, send, ended: Deferred.await(ended), hasOtherKey }
    })
  }

  #meet({ doorway: { letsIn } }: Running, client: ClientHost, address: string) {
    const caller = callerOf(this.#keyring, client)
    const refused = new NoAnswer({ address, why: "ended the connection" })
    return Effect.flatMap(letsIn(caller), (isIn) => isIn ? Effect.succeed(caller) : Effect.fail(refused))
  }

  /** Delivers after the link's delay, and not while the client is paused. */
  #deliver(line: Line, hear: () => void): Effect.Effect<void> {
    const heard = Effect.sync(() => {
      if (!this.#loses(line) && !line.isUnheard) hear()
    })
    return Effect.sleep(line.delayMillis).pipe(Effect.andThen(line.client.clock.awake), Effect.andThen(heard))
  }

  /** TCP never delivers data after a gap, so a link that has dropped a message stays silent until it is closed. */
  #loses(line: Line): boolean {
    line.isBroken ||= this.#isLost(line.client)
    return line.isBroken
  }

  #isLost({ isCutOff }: ClientHost): boolean {
    return isCutOff && !this.isPerfect
  }

  /** Some links are so slow that much of a lease passes before the response arrives. */
  #delayMillis(): number {
    const { clients: { ttlMillis }, delayMillisMax } = this.#scenario
    if (this.isPerfect) return 1
    return Math.ceil(this.#rng.next() * (this.#rng.chance(0.25) ? ttlMillis / 2 : delayMillisMax))
  }
}

const portsFrom = 7081

const addressOf = (at: number): string => `127.0.0.1:${portsFrom + at}`
