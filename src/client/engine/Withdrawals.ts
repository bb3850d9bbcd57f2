/**
 * The pending withdrawals of one client, by lock name. A canceled acquire may hold its lock until its withdrawal
 * completes, so a later acquire that the cluster rejects waits for that and tries again.
 *
 * An acquire waits only for the withdrawals that preceded it, so that further cancellations cannot starve it.
 */
import { Effect } from "effect"
import type { Fork } from "./ClientSession.ts"

interface Pending {
  /** The IDs of the withdrawals, in ascending order. */
  readonly ids: Set<number>
  readonly waiters: Set<{ readonly lastId: number; readonly resume: () => void }>
}

export class Withdrawals {
  readonly #fork: Fork
  readonly #byName = new Map<string, Pending>()
  #lastId = 0

  constructor(fork: Fork) {
    this.#fork = fork
  }

  /** Registers a withdrawal. Returns an idempotent function that completes it. */
  add(name: string): () => void {
    const id = ++this.#lastId
    const pending = this.#byName.get(name) ?? { ids: new Set(), waiters: new Set() }
    this.#byName.set(name, pending)
    pending.ids.add(id)
    return () => {
      if (!pending.ids.delete(id)) return
      if (pending.ids.size === 0) this.#byName.delete(name)
      const oldestId = oldestIdOf(pending)
      for (const { lastId, resume } of pending.waiters) if (lastId < oldestId) resume()
    }
  }

  /** The ID of the client's latest withdrawal, or null if none is pending for this lock. */
  lastIdFor(name: string): number | null {
    return this.#byName.has(name) ? this.#lastId : null
  }

  /** Calls `done` when the lock's withdrawals up to `lastId` have completed, or after the timeout. */
  wait(name: string, lastId: number, timeoutMillis: number, done: () => void): void {
    const pending = this.#byName.get(name)
    if (pending === undefined || lastId < oldestIdOf(pending) || timeoutMillis <= 0) return done()
    const resume = () => {
      pending.waiters.delete(waiter)
      cancelTimer()
      done()
    }
    const waiter = { lastId, resume }
    const cancelTimer = this.#fork(Effect.delay(Effect.sync(resume), Math.ceil(timeoutMillis)))
    return void pending.waiters.add(waiter)
  }
}

const oldestIdOf = ({ ids: [oldest = Infinity] }: Pending): number => oldest
