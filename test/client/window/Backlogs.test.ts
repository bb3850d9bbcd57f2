/**
 * Acquire windows against a rough model of a node, in virtual time. The node reads messages in order, queues acquires
 * while 512 are being committed, and spends CPU time on acquires and on pings.
 */
import { expect, it } from "vitest"
import { AcquireWindow, type Action } from "../../../src/client/window/AcquireWindow.ts"
import { Ticket } from "../../../src/client/window/Ticket.ts"

const [acquireMillis, pingMillis, inProgressMax] = [0.1, 0.04, 512]

interface Load {
  readonly clients: number
  readonly calls: number
  /** The locks that each call takes in turn. With 0, it waits forever for a held lock. */
  readonly locks: number
  /** The locks that the program holds during the whole burst, as a leader does. */
  readonly outerLocks: number
  readonly commitMillis: number
  readonly oneWayMillis: number
}

interface Client {
  readonly window: AcquireWindow<Acquire>
  queued: number
}

class Acquire {
  readonly ticket: Ticket<Acquire> = new Ticket(this)
  readonly client: Client
  /** The locks that the call has taken so far. */
  readonly depth: number

  constructor(client: Client, depth: number) {
    this.client = client
    this.depth = depth
  }
}

class Model {
  now = 0
  pings = 0
  /** The most calls that have held a lock while they awaited another. */
  nestedMax = 0
  readonly #load: Load
  readonly #timers: Array<Array<() => void>> = []
  readonly #queue: Array<Acquire> = []
  #admitted = 0
  #inProgress = 0
  #busyUntil = 0
  #finished = 0
  #nested = 0

  constructor(load: Load) {
    this.#load = load
    const clients = Array.from({ length: load.clients }, (): Client => ({ window: new AcquireWindow(), queued: 0 }))
    for (let call = 0; call < load.calls; call++) this.#enter(clients[call % clients.length]!, 0)
    for (; this.#finished < load.calls && this.now < 60_000; this.now++) {
      for (const timer of this.#timers[this.now] ?? []) timer()
      this.#admit()
      for (const client of clients) {
        if (client.window.dueAt <= this.now) this.#perform(client, client.window.tick(this.now, true))
      }
    }
  }

  /** The throughput, as a share of what the node's CPU and its commits allow. */
  get shareOfCapacity(): number {
    const { commitMillis, locks } = this.#load
    return this.#finished * Math.max(1, locks) * Math.max(acquireMillis, commitMillis / inProgressMax) / this.now
  }

  #after(millis: number, timer: () => void): void {
    const at = this.now + Math.ceil(millis)
    this.#timers[at] ??= []
    this.#timers[at].push(timer)
  }

  #enter(client: Client, depth: number): void {
    const { ticket } = new Acquire(client, depth)
    this.#perform(client, client.window.enter(this.now, ticket, Infinity, this.#load.outerLocks + depth))
  }

  #perform(client: Client, actions: ReadonlyArray<Action<Acquire>>): void {
    for (const action of actions) {
      if (action.type !== "ping") client.window.sent(action.acquire.ticket)
      this.#after(
        this.#load.oneWayMillis,
        () => action.type === "ping" ? this.#pong(client) : this.#add(action.acquire)
      )
    }
  }

  #add(acquire: Acquire): void {
    acquire.client.queued += 1
    this.#queue.push(acquire)
    this.#admit()
  }

  /** Returns the time until the node has done this work. */
  #work(millis: number): number {
    this.#busyUntil = Math.max(this.now, this.#busyUntil) + millis
    return this.#busyUntil - this.now
  }

  #pong(client: Client): void {
    const { queued, window } = client
    this.pings += 1
    this.#work(pingMillis)
    this.#after(this.#load.oneWayMillis, () => this.#perform(client, window.pong(this.now, queued)))
  }

  #admit(): void {
    while (this.#inProgress < inProgressMax && this.#admitted < this.#queue.length) {
      const acquire = this.#queue[this.#admitted++]!
      acquire.client.queued -= 1
      this.#inProgress += 1
      this.#after(Math.max(this.#work(acquireMillis), this.#load.commitMillis), () => {
        this.#inProgress -= 1
        if (this.#load.locks === 0) this.#finished += 1
        else this.#after(this.#load.oneWayMillis, () => this.#grant(acquire))
      })
    }
  }

  #grant({ client, depth, ticket }: Acquire): void {
    const isLast = depth + 1 === this.#load.locks
    this.#nested += Number(!isLast) - Number(depth > 0)
    this.nestedMax = Math.max(this.nestedMax, this.#nested)
    this.#perform(client, client.window.leave(ticket))
    if (isLast) this.#finished += 1
    else this.#enter(client, depth + 1)
  }
}

const burst: Load = { clients: 1, calls: 20_000, locks: 1, outerLocks: 0, commitMillis: 5, oneWayMillis: 1 }

it.each<Partial<Load>>([
  {},
  { locks: 0 },
  { locks: 0, commitMillis: 100 },
  { commitMillis: 100 },
  { oneWayMillis: 50 },
  { clients: 50 },
  { clients: 500, calls: 40_000 },
  { clients: 500, calls: 40_000, locks: 0 }
])("a burst with %o reaches 0.7 of the capacity, and pings take under a quarter of the node's time", (change) => {
  const { now, pings, shareOfCapacity } = new Model({ ...burst, ...change })
  expect(shareOfCapacity).toBeGreaterThan(0.7)
  expect(pings * pingMillis / now).toBeLessThan(0.25)
})

it.each<Partial<Load>>([
  { locks: 2 },
  { locks: 8 },
  { locks: 2, outerLocks: 1 }
])("in a burst with %o, few calls hold a lock while they await the next", (change) => {
  const { nestedMax, shareOfCapacity } = new Model({ ...burst, calls: 10_000, ...change })
  expect(shareOfCapacity).toBeGreaterThan(0.7)
  expect(nestedMax).toBeLessThan(2_000)
})
