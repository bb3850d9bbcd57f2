/**
 * Fills the wait queues of a set of locks, and drains them. It throws if any request is rejected.
 */
import { Effect } from "effect"
import type { SessionId } from "../../src/api/FieldSchemas.ts"
import type { Operation } from "../../src/api/rpc/StreamProtocol.ts"
import type * as BatchClient from "./BatchClient.ts"
import * as Sessions from "./Sessions.ts"

export interface Length {
  readonly waiters: number
  readonly locks: number
  readonly sessions: number
}

export class WaitQueues {
  readonly #client: BatchClient.BatchClient
  readonly #options: Length
  #sessions: ReadonlyArray<SessionId> = []
  readonly #held: Array<{ readonly answer: Granted; readonly n: number }> = []
  #isDraining = false
  #released = 0
  #outgoing: Array<{ readonly session: SessionId; readonly operation: (id: number) => Operation }> = []

  constructor(client: BatchClient.BatchClient, options: Length) {
    this.#client = client
    this.#options = options
  }

  /**
   * Request n is for lock n modulo the number of locks, so the first round is granted. `queued` waits until that many
   * waiters are queued, which keeps the leader's inbox from overflowing.
   */
  fill(queued: (count: number) => Effect.Effect<void>): Effect.Effect<void> {
    const { locks, sessions, waiters } = this.#options
    return Effect.gen({ self: this }, function*() {
      this.#sessions = yield* Sessions.open(this.#client, sessions, Sessions.longTtlMillis)
      for (let from = 0; from < locks + waiters; from += batch) {
        const some = Array.from({ length: Math.min(batch, locks + waiters - from) }, (_, at) => from + at)
        yield* this.#client.send(
          (id) => some.map((n) => ({ session: this.#sessionOf(n), operations: [this.#acquire(id(), n)] })),
          (answer, at) => this.#onOutcome(answer, from + at)
        )
        const request = from + some.length
        if (request % requestsInFlightMax === 0 || request === locks + waiters) yield* queued(request - locks)
      }
    })
  }

  /** Releases each grant until all queues are empty. Returns the handoffs per second. */
  get drain(): Effect.Effect<number> {
    const { locks, waiters } = this.#options
    return Effect.gen({ self: this }, function*() {
      const since = performance.now()
      this.#isDraining = true
      for (const { answer, n } of this.#held.splice(0)) this.#release(answer, n)
      while (this.#released < locks + waiters) {
        const going = this.#outgoing.splice(0)
        if (going.length === 0) {
          yield* Effect.sleep(1)
          continue
        }
        yield* this.#client.send(
          (id) => going.map(({ operation, session }) => ({ session, operations: [operation(id())] })),
          ({ _tag }) => {
            if (_tag !== "Released") throw new Error(`expected Released, got ${_tag}`)
            this.#released++
          }
        )
      }
      return waiters / ((performance.now() - since) / 1000)
    })
  }

  #onOutcome(answer: { readonly _tag: string }, n: number): void {
    if (answer._tag !== "Granted") throw new Error(`a waiter was rejected: ${JSON.stringify(answer)}`)
    if (this.#isDraining) this.#release(answer as Granted, n)
    else this.#held.push({ answer: answer as Granted, n })
  }

  #release({ token }: Granted, n: number): void {
    const operation = (id: number): Operation => ({ _tag: "Release", id, ...this.#placeOf(n, 1), token })
    this.#outgoing.push({ session: this.#sessionOf(n), operation })
  }

  #acquire(id: number, n: number): Operation {
    return { _tag: "Acquire", id, ...this.#placeOf(n, 0), waitMs: 3_600_000 }
  }

  /** Within a session, each acquire has an odd `seq`, and its release has the next one. */
  #placeOf(n: number, step: 0 | 1) {
    const { locks, sessions } = this.#options
    return { seq: 2 * Math.floor(n / sessions) + 1 + step, lock: `queue/${n % locks}`, owner: `${n}` }
  }

  #sessionOf(n: number): SessionId {
    return this.#sessions[n % this.#options.sessions]!
  }
}

interface Granted {
  readonly _tag: "Granted"
  readonly token: number
}

const batch = 1000
const requestsInFlightMax = 8000
