/**
 * Sizes the batches of pipelined commands for all connections of the Redis port. A batch is admitted as a whole, so its
 * size determines how far it can overfill the admission window, and delay the requests of other clients.
 */

/** The plan of a command takes a few KiB. Plans are not client memory, because the node chooses their number. */
export const batchedCommandsMax = 16_384

/** With smaller batches, a backlog would take much longer to drain. */
const batchCommandsMin = 8

/** The share of the window that one batch may use while other batches fill the window. */
const windowShareMin = 1 / 4

export class BatchQuota {
  readonly #window: () => number
  /** The commands in the running batches. */
  #used = 0

  constructor(admissionWindow: () => number) {
    this.#window = admissionWindow
  }

  /** The number of commands that the next batch may have. */
  get available(): number {
    const window = this.#window()
    const share = Math.max(window - this.#used, Math.floor(window * windowShareMin))
    return Math.max(batchCommandsMin, Math.min(share, batchedCommandsMax - this.#used))
  }

  retain(count: number): void {
    this.#used += count
  }

  release(count: number): void {
    this.#used -= count
  }
}
