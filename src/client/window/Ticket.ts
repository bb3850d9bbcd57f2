/**
 * The position of an acquire in the `AcquireWindow` or before it. A ticket is in at most one queue, and moves in O(1).
 */
import { absent, type Due } from "../../data/DeadlineHeap.ts"
import { IntrusiveList, type Linked } from "../../data/IntrusiveList.ts"

export class TicketQueue<A> extends IntrusiveList<Ticket<A>> {
  /** Only `Ticket.moveTo` sets this field. */
  size = 0
}

export class Ticket<A> implements Linked<Ticket<A>>, Due {
  readonly acquire: A
  queue: TicketQueue<A> | null = null
  older: Ticket<A> | undefined = undefined
  newer: Ticket<A> | undefined = undefined
  deadline = Infinity
  order = 0
  slot = absent

  constructor(acquire: A) {
    this.acquire = acquire
  }

  moveTo(queue: TicketQueue<A> | null): void {
    if (this.queue !== null) {
      this.queue.remove(this)
      this.queue.size -= 1
    }
    this.queue = queue
    if (queue === null) return
    queue.add(this)
    queue.size += 1
  }
}
