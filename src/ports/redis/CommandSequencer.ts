/**
 * Runs the commands of one connection in order: each command starts only after the previous one has completed.
 *
 * Submitting changes in order would not be enough. A request that is resent after a leader change or a reconnect can
 * reach the log after a later one.
 */
import { Deferred, Effect } from "effect"

/** The running command's handle on its connection's command sequence. */
export interface CommandTurn {
  /** Whether the running command is the only one that the client has sent and is waiting for. */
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

export class CommandSequencer {
  #running: Running | null = null

  /** Waits until no command is running. */
  readonly ready: Effect.Effect<void> = Effect.suspend(() => {
    if (this.#running === null) return Effect.void
    const { completed, successor } = this.#running
    Deferred.doneUnsafe(successor, Effect.void)
    return Deferred.await(completed)
  })

  /** The size of the running command, in bytes. */
  get bytes(): number {
    return this.#running?.bytes ?? 0
  }

  /** Marks a command as running. The caller must wait for `ready` first. */
  start(bytes: number): CommandTurn {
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
