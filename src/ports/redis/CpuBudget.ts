/**
 * Bounds the CPU time of Redis commands, so that they cannot delay heartbeats. Work is counted in steps before it is
 * done. A step is roughly one Lua operation or 16 bytes; unlike a deadline, it does not depend on the machine's load.
 */
import { Effect } from "effect"
import type { TakeTurn } from "../../net/FairScheduler.ts"
import { overLimit } from "./Errors.ts"
import { MapReply, RedisError, type Reply, Status } from "./Reply.ts"

/** The CPU limit for one command, in steps. A typical lock script takes about 50 steps per key. */
const commandStepsMax = 100_000

export const stepsFor = (bytes: string): number => 1 + bytes.length / 16

/** The budget for one execution of a command, including all scripts of a transaction and the reply. */
export class Budget {
  spent = 0

  spend(steps: number): void {
    this.spent += steps
    if (!(this.spent <= commandStepsMax)) throw tooMuchWork
  }

  /** Charges the CPU budget for encoding a reply. */
  spendOn(reply: Reply): void {
    if (typeof reply === "string") return this.spend(stepsFor(reply))
    if (reply instanceof Status) return this.spend(stepsFor(reply.text))
    if (reply instanceof RedisError) return this.spend(stepsFor(reply.message))
    this.spend(1)
    const items = reply instanceof MapReply ? reply.entries : reply
    if (Array.isArray(items)) { for (const item of items) this.spendOn(item) }
  }
}

const tooMuchWork = overLimit(`${commandStepsMax} steps of work for one command, script or transaction`)

/** The size of a time slice, in CPU steps. Once it is used up, all Redis clients wait for the next event-loop turn. */
const sliceSteps = 50_000

/** Divides the CPU time for Redis commands into time slices. Commands that wait for a slice resume in FIFO order. */
export class Pacer {
  readonly #takeTurn: TakeTurn
  readonly #waiting: Array<() => void> = []
  #spent = 0
  #isScheduled = false

  constructor(takeTurn: TakeTurn) {
    this.#takeTurn = takeTurn
  }

  /** Waits until the current time slice has CPU budget left. */
  readonly admit: Effect.Effect<void> = Effect.suspend(() =>
    this.#spent < sliceSteps ? Effect.void : Effect.callback((resume) => {
      this.#waiting.push(() => resume(Effect.void))
      this.#schedule()
    })
  )

  charge(steps: number): void {
    this.#spent += steps
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.length === 0) return
    this.#isScheduled = true
    this.#takeTurn(() => {
      this.#spent = 0
      while (this.#waiting.length > 0 && this.#spent < sliceSteps) this.#waiting.shift()!()
      this.#isScheduled = false
      this.#schedule()
    })
  }
}
