/**
 * Records what the clients of a load asked and were told: the lines of a history that can be checked afterwards, and
 * those faults that need no search. It knows the contract and nothing of what the cluster did.
 */
import type { Operation } from "../../test/spec/history/Operation.ts"

/** What no client should ever see. */
export interface Fault {
  readonly rule: "lost session" | "unanswered request" | "unexpected answer" | "hollow run" | "node ended by itself"
  readonly message: string
}

export class Recorder {
  readonly operations: Array<Operation> = []
  readonly faults: Array<Fault> = []
  /** Requests that were sent more than once. */
  sentAgain = 0
  sessions = 0
  readonly #startedAt = process.hrtime.bigint()

  /** Nanoseconds since the recorder was made. */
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
 * A history in which hardly anything happened shows nothing, however clean it is. Nor does one in which a kind of
 * client, which is its name without a number, asked for locks and never got any.
 */
export const hollow = (operations: ReadonlyArray<Operation>, minutes: number): ReadonlyArray<Fault> => {
  const kindsOf = (some: ReadonlyArray<Operation>) => new Set(some.map(({ client }) => client.replace(/\d+$/, "")))
  const acquires = operations.filter(({ op }) => op === "acquire")
  const grants = acquires.filter(({ result }) => result === "ok")
  const granted = kindsOf(grants)
  const least = Math.ceil(grantsPerMinuteMin * minutes)
  const messages = [
    ...(grants.length >= least ? [] : [`${grants.length} grants, and ${least} are the least`]),
    ...[...kindsOf(acquires)].filter((kind) => !granted.has(kind)).map((kind) => `no ${kind} was granted a lock`)
  ]
  return messages.map((message) => ({ rule: "hollow run", message }))
}
