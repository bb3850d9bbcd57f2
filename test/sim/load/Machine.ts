/**
 * The event loop of one node, on which work takes virtual time. A task that charges CPU time delays all later tasks and
 * timers of its machine, so the node measures a real utilization and a real lag.
 */
import { VirtualTime } from "../nodes/VirtualTime.ts"

type Task = () => void

/** Like a port's pacer, a machine reads requests for this long before it attends to other work. */
const sliceMillis = 10

export class Machine extends VirtualTime {
  busyMillis = 0
  readonly #time: VirtualTime
  readonly #tasks: Array<Task> = []
  /** The unread requests of each connection. */
  readonly #sockets = new Map<object, Array<Task>>()
  #busyUntil = 0
  /** CPU time that has been charged and not yet spent. */
  #owedMillis = 0
  #isScheduled = false
  #isReading = false

  constructor(time: VirtualTime) {
    super()
    this.#time = time
  }

  override readonly now = (): number => Math.max(this.#time.now(), Math.floor(this.#busyUntil))

  override post(task: Task): void {
    this.#tasks.push(task)
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#time.post(this.#run)
  }

  override after(millis: number, task: Task): () => void {
    let isCanceled = false
    const cancel = this.#time.after(this.#debtMillis + millis, () => this.post(() => isCanceled || task()))
    return () => {
      isCanceled = true
      cancel()
    }
  }

  /**
   * A log entry has as many commands as in production, but each takes `scale` times as long. Long work is therefore
   * spread over several iterations, or one entry would outlast the election timeout.
   */
  charge(millis: number): void {
    const wasIdle = this.#owedMillis === 0
    this.#owedMillis += millis
    if (wasIdle) this.#work()
  }

  /** Reads a request after the earlier ones of its connection. Connections take turns. */
  receive(connection: object, read: Task): void {
    const unread = this.#sockets.get(connection) ?? []
    this.#sockets.set(connection, unread)
    unread.push(read)
    if (this.#isReading) return
    this.#isReading = true
    this.post(this.#read)
  }

  /** The time until all work that has been charged is done. */
  get backlogMillis(): number {
    return this.#debtMillis + this.#owedMillis
  }

  get #debtMillis(): number {
    return this.now() - this.#time.now()
  }

  readonly #work = (): void => {
    const millis = Math.min(this.#owedMillis, Math.max(sliceMillis, this.#owedMillis / 4))
    this.#owedMillis -= millis
    this.#busyUntil = Math.max(this.#busyUntil, this.#time.now()) + millis
    this.busyMillis += millis
    if (this.#owedMillis > 0) this.post(this.#work)
  }

  readonly #run = (): void => {
    while (this.#tasks.length > 0 && this.#debtMillis === 0) this.#tasks.shift()!()
    if (this.#tasks.length > 0) this.#time.after(this.#debtMillis, this.#run)
    else this.#isScheduled = false
  }

  readonly #read = (): void => {
    const workMillis = () => this.busyMillis + this.#owedMillis
    const endsAt = workMillis() + sliceMillis
    for (const [connection, unread] of this.#sockets) {
      if (workMillis() >= endsAt) return this.post(this.#read)
      this.#sockets.delete(connection)
      if (unread.length > 1) this.#sockets.set(connection, unread)
      unread.shift()!()
    }
    this.#isReading = false
  }
}
