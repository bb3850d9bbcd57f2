/**
 * Tracks the locks that a test client holds, so that a test can make it lose one at any moment: the cluster ends the
 * session, and the client is notified immediately.
 */
import { Effect, Scheduler } from "effect"
import type { SessionId } from "../api/FieldSchemas.ts"
import type { Client } from "../client/engine/Client.ts"
import type { HeldLock } from "../client/engine/HeldLock.ts"

export class HeldLocks {
  readonly #endSession: (session: SessionId) => void
  readonly #locks = new Map<string, Set<HeldLock>>()

  /** The `endSession` callback must end the session in the cluster synchronously. */
  constructor(endSession: (session: SessionId) => void) {
    this.#endSession = endSession
  }

  /** Wraps a client so that its grants are tracked. */
  track(client: Client["Service"]): Client["Service"] {
    return {
      ...client,
      acquire: (request, restore) =>
        Effect.tap(client.acquire(request, restore), (held) => Effect.sync(() => this.#add(held))),
      begin: (request, { granted, rejected }) =>
        client.begin(request, {
          granted: (held) => {
            this.#add(held)
            granted(held)
          },
          rejected
        })
    }
  }

  #add(held: HeldLock): void {
    const locks = this.#locks.get(held.name) ?? new Set()
    for (const earlier of locks) if (earlier.isKnownLost) locks.delete(earlier)
    this.#locks.set(held.name, locks.add(held))
  }

  /** Returns this client's live handles for the named lock. */
  of(name: string): ReadonlyArray<HeldLock> {
    const locks = this.#locks.get(name) ?? new Set()
    for (const held of locks) if (held.loss !== null) locks.delete(held)
    return [...locks]
  }

  /**
   * Makes the client lose a lock, and returns false if it did not hold the lock. The client sees the loss before the
   * cluster can grant the lock again.
   */
  lose(name: string): boolean {
    const held = this.of(name)
    for (const { grant: { session } } of held) {
      const { id } = session
      session.expired()
      if (id !== null) this.#endSession(id)
    }
    return held.length > 0
  }

  /**
   * Runs an effect and makes the client lose the lock at the effect's `nth` await while the lock is held. An await is
   * each time that one of the effect's fibers starts or resumes.
   */
  losingAtAwait<A, E, R>(name: string, nth: number, effect: Effect.Effect<A, E, R>) {
    return Effect.gen({ self: this }, function*() {
      const scheduler = yield* Scheduler.Scheduler
      let awaits = 0
      const counting: Scheduler.Scheduler = {
        executionMode: scheduler.executionMode,
        makeDispatcher: () => scheduler.makeDispatcher(),
        shouldYield: (fiber) => {
          if (fiber.currentOpCount === 1 && this.of(name).length > 0) {
            awaits += 1
            if (awaits === nth) this.lose(name)
          }
          return scheduler.shouldYield(fiber)
        }
      }
      const exit = yield* Effect.exit(Effect.provideService(effect, Scheduler.Scheduler, counting))
      return { exit, isLost: awaits >= nth }
    })
  }
}
