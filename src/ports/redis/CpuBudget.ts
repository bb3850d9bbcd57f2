/**
 * Bounds the CPU time of Redis commands, so that they cannot delay heartbeats. Work is counted in steps before it is
 * done. A step is roughly one Lua operation or 16 bytes; unlike a deadline, it does not depend on the machine's load.
 */
import { overLimit } from "./Errors.ts"
import { MapReply, RedisError, type Reply, Status } from "./Reply.ts"

/** The CPU limit for one command, in steps. A typical lock script takes about 50 steps per key. */
const commandStepsMax = 100_000

export const stepsFor = (bytes: string): number => 1 + bytes.length / 16

/** The budget for one execution of a command, including all scripts of a transaction and the reply. */
export class CpuBudget {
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
