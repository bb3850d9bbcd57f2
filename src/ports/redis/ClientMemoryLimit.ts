/**
 * Limits the total memory of a node's Redis connections: unparsed input, running commands, open transactions and unread
 * replies. When the limit is exceeded, the largest connections are closed, as with `maxmemory-clients` in Redis.
 */

export interface MemoryUser {
  readonly bytes: () => number
  readonly evict: () => void
}

/**
 * Limits the commands in all running batches, whose plans take a few KiB each. Beyond the limit, batches become small.
 * Counting plans as client memory would instead close connections for work that the node chose to do.
 */
export class BatchQuota {
  readonly #commandsMax: number
  used = 0

  constructor(commandsMax = 16_384) {
    this.#commandsMax = commandsMax
  }

  get available(): number {
    return Math.max(smallBatchCommands, this.#commandsMax - this.used)
  }
}

const smallBatchCommands = 8

export class ClientMemory {
  readonly batches: BatchQuota
  readonly #bytesMax: number
  /** The most recently measured memory usage of each connection, in bytes. */
  readonly #users = new Map<MemoryUser, number>()
  #total = 0

  constructor(bytesMax: number, batches = new BatchQuota()) {
    this.batches = batches
    this.#bytesMax = bytesMax
  }

  /** Whether more than half of the limit is in use. Connections then stop reading ahead. */
  get isScarce(): boolean {
    return this.#total > this.#bytesMax / 2
  }

  /** Measures a connection again and enforces the limit. Call this whenever its memory usage may have grown. */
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

  /** Closes connections until usage is at most 75% of the limit, so that evictions do not run back to back. */
  #evict(): void {
    for (const user of this.#users.keys()) this.#measure(user)
    for (const [user] of [...this.#users].toSorted(([, a], [, b]) => b - a)) {
      if (this.#total <= this.#bytesMax * 0.75) return
      this.remove(user)
      user.evict()
    }
  }
}
