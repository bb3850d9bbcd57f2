/**
 * Generates the requests of a few clients that contend for two locks. Like the Python, Go and Java clients, each uses
 * one session for one lock at a time. They also resend requests, and let their sessions expire.
 */
import type { Rng } from "../../../src/sim/Rng.ts"

export type Json = Readonly<Record<string, unknown>>

export interface ApiRequest {
  readonly path: string
  readonly body: Json
}

/** A request, and its response once that has arrived. The response also has the `status`, and the `step` of arrival. */
export interface Exchange extends ApiRequest {
  response: Json | null
}

/** The time between two requests. */
export const stepMillis = 2_000

export const stepCount = 90

/** Force-releases all holders of a lock, as `revoke` does in the fakes. It is not a route of the HTTP API. */
export const revokePath = "revoke"

interface Client {
  readonly session: string
  readonly numbered: Array<Exchange>
  /** The latest attempt of the current acquire. */
  acquire: Exchange | null
}

const clientCount = 4
const names = ["a", "b"]
const kinds = [
  [{}],
  [{}, { mode: "shared" }, { mode: "shared" }],
  [{ permits: 2 }, { permits: 2 }, { permits: 2, take: 2 }, {}]
]

const runs = [{}, { runKey: "monday" }, { runKey: "monday" }, { runKey: "tuesday" }, { runKey: "tuesday" }]

const post = (route: string, body: Json): Exchange => ({ path: `/v1/${route}`, body, response: null })

const grantOf = ({ acquire }: Client) =>
  acquire?.response?.["status"] === 200 ? { name: acquire.body["name"], token: acquire.response["token"] } : null

const isWaiting = ({ acquire }: Client) => acquire !== null && (acquire.response?.["status"] ?? 202) === 202

export class Workload {
  readonly exchanges: Array<Exchange> = []
  readonly #rng: Rng
  readonly #kind: ReadonlyArray<Json>
  #clients: Array<Client> = []
  #sessionCount = 0

  constructor(rng: Rng, hasRunKeys: boolean) {
    this.#rng = rng
    this.#kind = hasRunKeys ? runs : rng.pick(kinds)
  }

  /** Returns the next request, which depends on the responses so far. */
  next(): Exchange {
    const expired = this.exchanges.filter(({ response }) => response?.["status"] === 404)
    this.#clients = this.#clients.filter(({ session }) => expired.every(({ body }) => body["session"] !== session))
    const exchange = this.#clients.length < clientCount ? this.#open() : this.#act(this.#rng.pick(this.#clients))
    this.exchanges.push(exchange)
    return exchange
  }

  /** A duration in steps, plus an offset that is unique to this request, because timers that tie fire in any order. */
  #millis(min: number, max: number): number {
    return this.#rng.between(min, max) * stepMillis + (this.exchanges.length + 1) * 20
  }

  #open(): Exchange {
    const session = `session-${++this.#sessionCount}`
    this.#clients.push({ session, numbered: [], acquire: null })
    return post("sessions", { ttlMs: this.#millis(8, 20), label: session, notices: true })
  }

  #act(client: Client): Exchange {
    const [rng, { session }] = [this.#rng, client]
    const name = rng.pick(names)
    const actions: ReadonlyArray<readonly [weight: number, action: () => Exchange]> = [
      [20, () => this.#advance(client)],
      [6, () => this.#resend(client)],
      [5, () => post("sessions/renew-many", { sessions: this.#clients.map((each) => ({ session: each.session })) })],
      [2, () => post("sessions/renew", { session })],
      [1, () => this.#changeTtl(client)],
      [1, () => post("sessions/end", { session })],
      [3, () => post("lock", { name })],
      [2, () => post("locks/check", grantOf(client) ?? { name, token: 1 })],
      // A cluster extends a grace period to the rest of the TTL, and the fakes do not.
      [3, () => ({ path: revokePath, body: { name, withinMs: rng.pick([0, this.#millis(20, 22)]) }, response: null })]
    ]
    return rng.pick(actions.flatMap(([weight, action]) => Array.from({ length: weight }, () => action)))()
  }

  #advance(client: Client): Exchange {
    if (isWaiting(client)) return client.acquire = post("locks/acquire", { ...client.acquire!.body, ...this.#wait() })
    const grant = grantOf(client)
    if (grant === null) return client.acquire = this.#number(client, "locks/acquire", this.#claim())
    if (this.#rng.chance(0.3)) return this.#changeTtl(client)
    const completes = client.acquire!.body["runKey"] !== undefined && this.#rng.chance(0.6)
    client.acquire = null
    return this.#number(client, "locks/release", completes ? { ...grant, complete: true } : grant)
  }

  #claim(): Json {
    const name = this.#rng.pick(names)
    // A maximum hold can start at another deadline, so its offset is smaller than those of all other durations.
    const maxHoldMs = this.#rng.between(2, 30) * stepMillis + (name === "a" ? 3 : 7)
    const limit = this.#rng.chance(0.3) ? { maxHoldMs } : {}
    return { name, mode: "exclusive", permits: 1, ...this.#rng.pick(this.#kind), ...limit, ...this.#wait() }
  }

  #wait(): Json {
    const holding = this.#clients.flatMap((client) => grantOf(client) ?? []).filter(() => this.#rng.chance(0.3))
    const millis = this.#millis(1, 12)
    const waits = [{ waitMs: 0 }, { waitMs: millis }, { waitMs: millis }, { waitMs: 86_400_000, pollMs: millis }]
    return { pollMs: undefined, holding: holding.length > 0 ? holding : undefined, ...this.#rng.pick(waits) }
  }

  /** Repeats a request, as a retry or as a late duplicate. */
  #resend(client: Client): Exchange {
    if (client.numbered.length === 0 || isWaiting(client)) return this.#advance(client)
    return { ...this.#rng.pick(client.numbered.slice(-2)), response: null }
  }

  /** Sets a TTL, validates a TTL without applying it, or starts a minimum hold. */
  #changeTtl(client: Client): Exchange {
    if (this.#kind === runs && isWaiting(client)) return this.#advance(client)
    const ttlMs = this.#millis(6, 20)
    // A run key excludes a minimum hold.
    if (this.#kind !== runs && (isWaiting(client) || this.#rng.chance(0.25))) {
      return post("sessions/renew", { session: client.session, ttlMs, leaves: true })
    }
    return this.#number(client, "sessions/renew", { ttlMs, seqDone: client.numbered.length + this.#rng.between(0, 1) })
  }

  #number({ numbered, session }: Client, route: string, fields: Json): Exchange {
    const exchange = post(route, { session, seq: numbered.length + 1, seqDone: numbered.length, ...fields })
    numbered.push(exchange)
    return exchange
  }
}
