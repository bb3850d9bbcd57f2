/**
 * The programs that use one package of one release. They connect through their own relays, which count connections.
 */
import { Array, Effect, Number, type Scope } from "effect"
import type { Adapter, Client, Run } from "../../test/support/adapters/Adapter.ts"
import { type Relay, relayTo } from "../../test/support/Relay.ts"
import { Tally } from "./Tally.ts"

const ttlMs = 15_000

/** The interval between the jobs of all applications together. A higher rate would overload two cores. */
const jobMillis = 100

/** An application's place among those that run at the same time. */
export interface Slot {
  readonly index: number
  readonly count: number
}

export class Application {
  readonly adapter: Adapter
  readonly relays: Array<Relay> = []
  scheme: "http" | "https" = "http"
  /** The name under which the relays are listed. */
  host = "127.0.0.1"
  readonly #prefix: string
  readonly #slot: Slot
  readonly #tally = new Tally()
  readonly #holders: Array<Run> = []
  #lockCount = 0
  #ignoredConnections = 0

  constructor(adapter: Adapter, prefix: string, slot: Slot) {
    this.adapter = adapter
    this.#prefix = prefix
    this.#slot = slot
  }

  /** Gives the application an address for each of these ports. */
  routeTo(ports: ReadonlyArray<number>): Effect.Effect<void, never, Scope.Scope> {
    return Effect.map(Effect.forEach(ports, (port) => relayTo(port)), (relays) => void this.relays.push(...relays))
  }

  /** Creates a client, which closes with the scope. */
  get open(): Effect.Effect<Client, never, Scope.Scope> {
    return Effect.suspend(() =>
      this.adapter.open(this.relays.map(({ port }) => `${this.scheme}://${this.host}:${port}`))
    )
  }

  /** Acquires and releases a lock, by default a free one. Returns the error, and records nothing. */
  cycle(client: Client, waitMs: number, lock?: string): Effect.Effect<string | null> {
    return Effect.flatMap(this.start(client, waitMs, lock), (run) =>
      Effect.flatMap(
        run.events.next("granted", "done"),
        (outcome) => outcome.event === "done" ? Effect.succeed(outcome.error) : run.finish
      ))
  }

  start(client: Client, waitMs: number, lock?: string): Effect.Effect<Run> {
    return Effect.suspend(() => client.run({ name: `${this.#prefix}/${lock ?? this.#lockCount++}`, ttlMs, waitMs }))
  }

  record<R>(call: Effect.Effect<string | null, never, R>): Effect.Effect<void, never, R> {
    return this.#tally.call(call)
  }

  /** Starts short-lived programs, in turn with the other applications. Each waits a second for a free lock. */
  runJobs(count: number): Effect.Effect<void> {
    const job = Effect.scoped(this.record(Effect.flatMap(this.open, (client) => this.cycle(client, 1_000))))
    const delays = Array.makeBy(count, (at) => jobMillis * (at * this.#slot.count + this.#slot.index))
    return Effect.forEach(delays, (millis) => Effect.delay(job, millis), { concurrency: "unbounded", discard: true })
  }

  /** Starts clients that each hold a lock until the scope closes. */
  startHolders(count: number, holderTtlMs = ttlMs): Effect.Effect<void, never, Scope.Scope> {
    const hold = Effect.gen({ self: this }, function*() {
      const name = `${this.#prefix}/${this.#lockCount++}`
      const run = yield* (yield* this.open).run({ name, ttlMs: holderTtlMs, waitMs: 10_000 })
      const outcome = yield* run.events.next("granted", "done")
      if (outcome.event === "done") return outcome.error
      this.#holders.push(run)
      return null
    })
    return Effect.replicateEffect(this.record(hold), count, { discard: true })
  }

  /** Excludes the connections so far from the figures. */
  resetConnections(): void {
    this.#ignoredConnections = this.#connections
  }

  figures() {
    for (const { events } of this.#holders) {
      const loss = events.poll("lost")
      if (loss !== undefined) this.#tally.losses.push(`lost: ${loss.reason}`)
    }
    this.#tally.warnings.push(...takeWarnings(this.adapter))
    return this.#tally.figures(this.#connections - this.#ignoredConnections)
  }

  get #connections(): number {
    return Number.sumAll(this.relays.map((relay) => relay.connections().accepted))
  }
}

const takeWarnings = (adapter: Adapter): ReadonlyArray<string> => {
  const warning = adapter.events.poll("warning")
  return warning === undefined ? [] : [warning.message, ...takeWarnings(adapter)]
}
