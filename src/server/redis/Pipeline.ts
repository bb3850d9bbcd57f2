/**
 * Makes the commands of one connection take effect in order, without waiting a whole commit for each.
 *
 * A command starts when its predecessor has completed or has handed over. A command hands over once it has submitted
 * its only change: the log keeps the order of submission, so the next change to another lock can follow at once. Any
 * other work, including a read whose result the client sees, first waits for all earlier commands.
 */
import { Effect } from "effect"

/** One command's place in the order of its connection. */
export interface Turn {
  /** Waits until the earlier commands have completed. With a name, it waits only if one of them changes that lock. */
  readonly awaitEarlier: (name?: string) => Effect.Effect<void>
  /** Lets the next command start. */
  readonly handOver: (name: string) => void
  /** Undoes `handOver`. Returns false if that is too late, because a later command has started. */
  readonly reclaim: () => boolean
  /** Whether the client waits for this command alone. */
  readonly isAlone: () => boolean
  /** Succeeds when another command has arrived, or the connection is closing. */
  readonly awaitSuccessor: Effect.Effect<void>
  readonly complete: () => void
}

/** At either limit, the connection is not read until commands have completed. */
const inFlightMax = 1_000
const inFlightBytesMax = 1024 * 1024

export class Pipeline {
  /** The total size of the commands in flight. */
  bytes = 0
  #inFlight = 0
  #started = 0
  /** The latest command has neither completed nor handed over. */
  #isBlocked = false
  #hasSuccessor = false
  readonly #changing = new Set<string>()
  readonly #waiters = new Set<() => void>()

  /** Waits until the next command may start. */
  readonly ready: Effect.Effect<void> = this.#announce(() =>
    !this.#isBlocked && this.#inFlight < inFlightMax && this.bytes < inFlightBytesMax
  )

  /** Waits until all commands have completed. */
  readonly drained: Effect.Effect<void> = this.#announce(() => this.#inFlight === 0)

  /** Call this directly after `ready`. */
  start(bytes: number): Turn {
    const number = this.#started += 1
    const isLatest = () => number === this.#started
    let changed: string | undefined
    this.#inFlight += 1
    this.bytes += bytes
    this.#isBlocked = true
    this.#hasSuccessor = false
    return {
      // Once later commands have started, they wait for this one, so it must not wait for them.
      awaitEarlier: (name) =>
        this.#until(() => !isLatest() || this.#inFlight === 1 || (name !== undefined && !this.#changing.has(name))),
      handOver: (name) => {
        this.#changing.add(changed = name)
        this.#isBlocked = false
        this.#notify()
      },
      reclaim: () => isLatest() && (this.#isBlocked || !this.#hasSuccessor) && (this.#isBlocked = true),
      isAlone: () => isLatest() && this.#inFlight === 1 && !this.#hasSuccessor,
      awaitSuccessor: this.#until(() => this.#hasSuccessor),
      complete: () => {
        if (changed !== undefined) this.#changing.delete(changed)
        if (isLatest()) this.#isBlocked = false
        this.#inFlight -= 1
        this.bytes -= bytes
        this.#notify()
      }
    }
  }

  #announce(isReady: () => boolean): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.#hasSuccessor = true
      this.#notify()
      return this.#until(isReady)
    })
  }

  #until(condition: () => boolean): Effect.Effect<void> {
    return Effect.suspend(() =>
      condition() ? Effect.void : Effect.callback((resume) => {
        const check = () => {
          if (condition() && this.#waiters.delete(check)) resume(Effect.void)
        }
        this.#waiters.add(check)
        check()
        return Effect.sync(() => void this.#waiters.delete(check))
      })
    )
  }

  #notify(): void {
    // A resumed fiber may register again, so this iterates over a copy.
    if (this.#waiters.size > 0) { for (const check of Array.from(this.#waiters)) check() }
  }
}
