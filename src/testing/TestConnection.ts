/**
 * The in-memory connection between a test client and its cluster. A test can cut it, delay responses or drop them.
 * Delayed responses arrive in order. As on a real network, a dropped response also ends its link.
 */
import { Deferred, Effect, Latch, Stream } from "effect"
import * as BatchCodec from "../api/rpc/BatchCodec.ts"
import type * as StreamProtocol from "../api/rpc/StreamProtocol.ts"
import { NoAnswer } from "../client/ClientErrors.ts"
import type { ClientTransport } from "../client/transport/ClientTransport.ts"
import type { ClientStreams } from "../ports/rpc/ClientStreams.ts"
import { type Caller, CurrentCaller } from "../server/access/Caller.ts"
import { type Events, eventsIn } from "../server/events/Events.ts"

type Outcomes = ReadonlyArray<StreamProtocol.Outcome>
type OnOutcomes = (outcomes: Outcomes) => void

const address = "the in-memory cluster"

/** The connection of one client. */
export class TestConnection {
  /** A latch that blocks the client's outgoing requests while it is closed. */
  readonly sending = Latch.makeUnsafe(true)
  isCut = false
  /** How many of the next responses are dropped. */
  responsesToDrop = 0
  /** The number of request batches that have reached the cluster. */
  batchesSent = 0
  #holds: ((outcomes: Outcomes) => boolean) | null = null
  readonly #held: Array<() => void> = []
  #hasGrant = false
  readonly #links = new Set<Deferred.Deferred<never, NoAnswer>>()

  /** Whether a grant is being delayed. */
  get hasGrant(): boolean {
    return this.#hasGrant
  }

  /** Delays all responses from now on. */
  holdResponses(): void {
    this.#holds = () => true
  }

  /** Delays the next grant and all responses after it. */
  holdGrants(): void {
    this.#holds = (outcomes) => this.#hasGrant || hasGrant(outcomes)
  }

  /** Synchronously delivers all delayed responses, in order. */
  deliverResponses(): void {
    this.#holds = null
    this.#hasGrant = false
    for (const deliver of this.#held.splice(0)) deliver()
  }

  deliver(link: Deferred.Deferred<never, NoAnswer>, outcomes: Outcomes, onOutcomes: OnOutcomes): void {
    const isResponse = outcomes.some(({ _tag }) => _tag !== "Leader" && _tag !== "Pong")
    if (isResponse && this.responsesToDrop > 0) {
      this.responsesToDrop -= 1
      return this.#end(link, "a response was lost")
    }
    const deliver = () => {
      if (this.#links.has(link)) onOutcomes(outcomes)
    }
    if (this.#holds?.(outcomes) !== true) return deliver()
    this.#hasGrant ||= hasGrant(outcomes)
    this.#held.push(deliver)
    return undefined
  }

  /** Closes the client's open connections and rejects new ones. */
  cut(): void {
    this.isCut = true
    for (const link of this.#links) this.#end(link, "disconnected")
  }

  opened(): Deferred.Deferred<never, NoAnswer> {
    const link = Deferred.makeUnsafe<never, NoAnswer>()
    this.#links.add(link)
    return link
  }

  closed(link: Deferred.Deferred<never, NoAnswer>): void {
    this.#links.delete(link)
  }

  #end(link: Deferred.Deferred<never, NoAnswer>, why: string): void {
    this.#links.delete(link)
    Deferred.doneUnsafe(link, Effect.fail(new NoAnswer({ address, why })))
  }
}

const hasGrant = (outcomes: Outcomes): boolean => outcomes.some(({ _tag }) => _tag === "Granted")

export const makeTransport = (
  connection: TestConnection,
  caller: Caller,
  streams: ClientStreams["Service"],
  events: Events["Service"]
): ClientTransport["Service"] => ({
  nodes: [address],
  followsLeader: false,
  watch: (prefix) =>
    Stream.unwrap(
      events.watch({ prefix }).pipe(Effect.orDie, Effect.map(eventsIn), Effect.provideService(CurrentCaller, caller))
    ),
  connect: Effect.fnUntraced(function*(_, onOutcomes) {
    if (connection.isCut) return yield* new NoAnswer({ address, why: "disconnected" })
    const link = connection.opened()
    yield* Effect.addFinalizer(() => Effect.sync(() => connection.closed(link)))
    const operate = yield* streams.open({
      caller,
      send: (outcomes) => connection.deliver(link, BatchCodec.outcomes.decode(outcomes), onOutcomes),
      ended: () => {}
    })
    return {
      address,
      send: (groups) =>
        Effect.map(connection.sending.await, () => {
          connection.batchesSent += 1
          operate(BatchCodec.batch.encode(groups))
        }),
      ended: Deferred.await(link)
    }
  })
})
