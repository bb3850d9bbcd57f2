/**
 * Checks that reads are linearizable. A read must return the lock's state after some entry between the last one applied
 * anywhere when the read was requested and the last one applied when it returned (dissertation §6.4).
 */
import type { LockView } from "../../../src/spec/Commands.ts"

/** The part of a view that does not change with time alone. */
export type ObservedLock = Pick<LockView, "mode" | "permits" | "queueLength" | "lastToken"> & {
  readonly holders: ReadonlyArray<{ readonly token: number }>
}

export class ReadChecker {
  /** Each state that a lock has had, and the entry that produced it. */
  readonly #past = new Map<string, Array<{ readonly from: number; readonly text: string }>>()

  /** Records a lock's state after an entry. */
  note(index: number, lock: string, seen: ObservedLock): void {
    const past = this.#past.get(lock) ?? [{ from: 0, text: describe(free) }]
    this.#past.set(lock, past)
    const text = describe(seen)
    if (past.at(-1)!.text !== text) past.push({ from: index, text })
  }

  /** Describes the violation, or returns undefined if the lock had that state between the two entries. */
  fault(lock: string, seen: ObservedLock, from: number, to: number): string | undefined {
    const past = this.#past.get(lock) ?? [{ from: 0, text: describe(free) }]
    const text = describe(seen)
    const was = past.filter((one, at) => one.from <= to && (past[at + 1]?.from ?? Infinity) > from)
    if (was.some((one) => one.text === text)) return undefined
    return `a read of ${lock} returns ${text}; between entries ${from} and ${to} it was ${
      was.map((one) => one.text).join(", then ")
    }`
  }
}

const free: ObservedLock = { mode: null, permits: 1, holders: [], queueLength: 0, lastToken: null }

const describe = ({ holders, lastToken, mode, permits, queueLength }: ObservedLock): string => {
  const tokens = holders.map(({ token }) => token).toSorted((a, b) => a - b).join(" ")
  return `[${mode ?? "free"}, ${permits} permits, tokens ${tokens}, ${queueLength} waiting, last ${lastToken}]`
}
