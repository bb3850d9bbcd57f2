/**
 * Checks mutual exclusion from the clients' point of view. A client holds a lock from the time it receives the grant
 * until it starts to release the lock or its local deadline passes. Conflicting holds must never overlap, and
 * successive exclusive holds must have increasing tokens. The checks apply only if all clocks are within the documented
 * drift bound.
 */
import type { LockName } from "../lock/Identifiers.ts"
import { fail } from "./World.ts"

export interface Holding {
  readonly client: string
  readonly owner: string
  readonly lock: LockName
  readonly mode: "exclusive" | "shared"
  readonly permits: number
  readonly token: number
  readonly take?: number
  /** The client's local deadline, converted to global simulation time. Renewals extend the deadline. */
  readonly until: () => number
  isOver: boolean
}

export class Holdings {
  /** The lock name and fencing token of the most recent grant that a client received. */
  latest: readonly [string, number] | readonly [undefined, 0] = [undefined, 0]
  readonly #now: () => number
  readonly #isStrict: boolean
  readonly #permitsMax: number
  readonly #current = new Map<string, ReadonlyArray<Holding>>()
  readonly #highest = new Map<string, number>()
  readonly #ownerOf = new Map<number, string>()

  /** `permitsMax` is the largest limit to which a semaphore may be resized. */
  constructor(now: () => number, isStrict: boolean, permitsMax = 1) {
    this.#permitsMax = permitsMax
    this.#now = now
    this.#isStrict = isStrict
  }

  begin(holding: Holding): void {
    const { client, lock, owner, permits, token } = holding
    const first = this.#ownerOf.get(token) ?? `${client} ${owner}`
    if (first !== `${client} ${owner}`) fail(`token ${token} was granted to both ${first} and ${client} ${owner}`)
    this.#ownerOf.set(token, first)
    this.latest = [lock, token]
    if (!this.#isStrict) return
    const others = (this.#current.get(lock) ?? []).filter(({ isOver, until }) => !isOver && until() > this.#now())
    const conflict = others.find((other) => !areCompatible(holding, other))
    if (conflict) {
      fail(`${client} holds ${lock} (token ${token}) while ${conflict.client} holds it (token ${conflict.token})`)
    }
    const limit = Math.max(permits, this.#permitsMax)
    const taken = [...others, holding].reduce((sum, { take = 1 }) => sum + take, 0)
    if (permits > 1 && taken > limit) fail(`more than ${limit} permits of ${lock} are held`)
    if (holding.mode === "exclusive" && permits === 1) this.#checkTokenOrder(holding)
    this.#current.set(lock, [...others, holding])
  }

  /** The clients that consider themselves holders of the lock. */
  holdersOf(lock: LockName): ReadonlyArray<string> {
    const holdings = this.#current.get(lock) ?? []
    return holdings.filter(({ isOver, until }) => !isOver && until() > this.#now()).map(({ client }) => client)
  }

  /** Checks that the committed state agrees with the clients: no grant ends while its holder may still rely on it. */
  expectHeld(isHeld: (lock: string, token: number) => boolean): void {
    if (!this.#isStrict) return
    for (const { client, isOver, lock, token, until } of [...this.#current.values()].flat()) {
      if (isOver || until() <= this.#now() || isHeld(lock, token)) continue
      fail(`the grant of ${lock} with token ${token} has ended, but ${client} still relies on it`)
    }
  }

  #checkTokenOrder({ client, lock, token }: Holding): void {
    const highest = this.#highest.get(lock) ?? 0
    if (token <= highest) fail(`${client} gets ${lock} with token ${token} after token ${highest}`)
    this.#highest.set(lock, token)
  }
}

const areCompatible = (one: Holding, other: Holding): boolean =>
  (one.mode === "shared" && other.mode === "shared") || (one.permits > 1 && other.permits > 1)
