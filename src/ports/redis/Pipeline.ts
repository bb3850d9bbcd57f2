/**
 * Makes the commands of one connection take effect in order: a command starts when its predecessor has completed.
 *
 * Submitting changes in order would not be enough. A request that is resent after a leader change or a reconnect can
 * reach the log after a later one.
 */
import { Deferred, Effect } from "effect"

/** The running command's view of its connection. */
export interface Turn {
  /** Whether the client waits for this command alone. */
  readonly isAlone: () => boolean
  /** Succeeds when another command has arrived, or the connection is closing. */
  readonly awaitSuccessor: Effect.Effect<void>
  readonly complete: () => void
}

interface Running {
  readonly bytes: number
  readonly successor: Deferred.Deferred<void>
  readonly completed: Deferred.Deferred<void>
}

export class Pipeline {
  #running: Running | null = null

  /** Waits until no command is running. */
  readonly ready: Effect.Effect<void> = Effect.suspend(() => {
    if (this.#running === null) return Effect.void
    const { completed, successor } = this.#running
    Deferred.doneUnsafe(successor, Effect.void)
    return Deferred.await(completed)
  })

  /** The size of the running command. */
  get bytes(): number {
    return this.#running?.bytes ?? 0
  }

  /** Call this only after `ready`. */
  start(bytes: number): Turn {
    const [successor, completed] = [Deferred.makeUnsafe<void>(), Deferred.makeUnsafe<void>()]
    this.#running = { bytes, successor, completed }
    return {
      isAlone: () => !Deferred.isDoneUnsafe(successor),
      awaitSuccessor: Deferred.await(successor),
      complete: () => {
        this.#running = null
        Deferred.doneUnsafe(completed, Effect.void)
      }
    }
  }
}
