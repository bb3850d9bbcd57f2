/**
 * A queue of suspended fibers, in which every operation takes constant time. An interrupted fiber leaves the queue.
 */
import { Effect } from "effect"
import { IntrusiveList, type Linked } from "../data/IntrusiveList.ts"

interface Waiter<A> extends Linked<Waiter<A>> {
  readonly value: A
  /** Removes the fiber from the queue, and runs it until it next suspends. */
  readonly resume: () => void
}

export class WaitQueue<A> {
  readonly #waiters = new IntrusiveList<Waiter<A>>()

  get oldest(): Waiter<A> | undefined {
    return this.#waiters.first
  }

  get newest(): Waiter<A> | undefined {
    return this.#waiters.last
  }

  /** Suspends the fiber unless `tryProceed` returns true. No other fiber runs between that call and the suspension. */
  waitUnless(tryProceed: () => boolean, value: A): Effect.Effect<void> {
    return Effect.callback((proceed) => {
      if (tryProceed()) return proceed(Effect.void)
      let isQueued = true
      const remove = () => {
        if (isQueued) this.#waiters.remove(waiter)
        isQueued = false
      }
      const resume = () => {
        remove()
        proceed(Effect.void)
      }
      const waiter: Waiter<A> = { value, resume, older: undefined, newer: undefined }
      this.#waiters.add(waiter)
      return Effect.sync(remove)
    })
  }
}
