/**
 * Sizes the batches of pipelined commands for all connections of the Redis port. A batch is admitted as a whole, so its
 * size determines how far it can overfill the admission window, and delay the requests of other clients.
 */
import { Budget } from "../../limiters/Budget.ts"

/** The plan of a command takes a few KiB. Plans are not client memory, because the node chooses their number. */
export const batchedCommandsMax = 16_384

/** With smaller batches, a backlog would take much longer to drain. */
const batchCommandsMin = 8

/** The share of the window that one batch may use while other batches fill the window. */
const windowShareMin = 1 / 4

/** Counts the commands in the running batches. */
export class BatchQuota extends Budget {
  readonly #window: () => number

  constructor(admissionWindow: () => number) {
    super(batchedCommandsMax)
    this.#window = admissionWindow
  }

  /** The number of commands that the next batch may have. */
  get nextBatchMax(): number {
    const window = this.#window()
    const share = Math.max(window - this.used, Math.floor(window * windowShareMin))
    return Math.max(batchCommandsMin, Math.min(share, this.available))
  }
}
