/**
 * Records the requests and responses of the chaos clients as a history for the linearizability checker, along with
 * violations that need no search. It sees only what clients see.
 */
import type { Operation } from "../../../spec/history/Operation.ts"

/** A violation that clients can detect directly. */
export interface Fault {
  readonly rule:
    | "lost session"
    | "run key"
    | "unanswered request"
    | "unexpected answer"
    | "vacuous run"
    | "node ended by itself"
  readonly message: string
}

export class Recorder {
  readonly operations: Array<Operation> = []
  readonly faults: Array<Fault> = []
  /** The number of requests that were sent more than once. */
  retried = 0
  sessions = 0
  readonly #startedAt = process.hrtime.bigint()

  /** Nanoseconds since the recorder was created. */
  now(): number {
    return Number(process.hrtime.bigint() - this.#startedAt)
  }

  note(operation: Operation): void {
    this.operations.push(operation)
  }

  fault(rule: Fault["rule"], message: string): void {
    this.faults.push({ rule, message: `${(this.now() / 1e9).toFixed(3)} s: ${message}` })
  }
}

const grantsPerMinuteMin = 50

/**
 * Detects a vacuous run, which proves nothing: one with too few grants, or one in which some kind of client (its name
 * without the number) never got a lock.
 */
export const vacuousRunFaults = (operations: ReadonlyArray<Operation>, minutes: number): ReadonlyArray<Fault> => {
  const kindsOf = (some: ReadonlyArray<Operation>) => new Set(some.map(({ client }) => client.replace(/\d+$/, "")))
  const acquires = operations.filter(({ op }) => op === "acquire")
  const grants = acquires.filter(({ result }) => result === "ok")
  const granted = kindsOf(grants)
  const least = Math.ceil(grantsPerMinuteMin * minutes)
  const messages = [
    ...(grants.length >= least ? [] : [`${grants.length} grants, but at least ${least} are required`]),
    ...[...kindsOf(acquires)].filter((kind) => !granted.has(kind)).map((kind) => `no ${kind} was granted a lock`)
  ]
  return messages.map((message) => ({ rule: "vacuous run", message }))
}
