/**
 * Limits the memory of all Redis connections of a node together: unparsed input, commands in flight, open transactions
 * and unread replies. Over the limit, it closes the connections that use the most, like `maxmemory-clients` in Redis.
 */

export interface MemoryUser {
  readonly bytes: () => number
  readonly evict: () => void
}

export class ClientMemory {
  readonly #bytesMax: number
  /** The last reported use of each connection. */
  readonly #users = new Map<MemoryUser, number>()
  #total = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** Call this whenever the connection's use may have grown. */
  update(user: MemoryUser): void {
    this.#measure(user)
    if (this.#total > this.#bytesMax) this.#evict()
  }

  remove(user: MemoryUser): void {
    this.#total -= this.#users.get(user) ?? 0
    this.#users.delete(user)
  }

  #measure(user: MemoryUser): void {
    const bytes = user.bytes()
    this.#total += bytes - (this.#users.get(user) ?? 0)
    this.#users.set(user, bytes)
  }

  /** Frees a quarter of the limit, so that the next pass over all connections is not due at once. */
  #evict(): void {
    for (const user of this.#users.keys()) this.#measure(user)
    for (const [user] of [...this.#users].toSorted(([, a], [, b]) => b - a)) {
      if (this.#total <= this.#bytesMax * 0.75) return
      this.remove(user)
      user.evict()
    }
  }
}
