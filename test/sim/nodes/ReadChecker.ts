/**
 * Checks that reads are linearizable. A read must return the lock's state after some entry between the last one applied
 * anywhere when the read was requested and the last one applied when it returned (dissertation §6.4).
 */
import type { LockView } from "../../../src/spec/Vocabulary.ts"

/** The part of a view that does not change with time alone. */
export type Seen = Pick<LockView, "mode" | "permits" | "queueLength" | "lastToken"> & {
  readonly holders: ReadonlyArray<{ readonly token: number }>
}

export class Looks {
  /** Each state that a lock has had, and the entry that produced it. */
  readonly #past = new Map<string, Array<{ readonly from: number; readonly words: string }>>()

  /** Records a lock's state after an entry. */
  note(index: number, lock: string, seen: Seen): void {
    const past = this.#past.get(lock) ?? [{ from: 0, words: wordsOf(free) }]
    this.#past.set(lock, past)
    const words = wordsOf(seen)
    if (past.at(-1)!.words !== words) past.push({ from: index, words })
  }

  /** Describes the violation, or returns undefined if the lock had that state between the two entries. */
  fault(lock: string, seen: Seen, from: number, to: number): string | undefined {
    const past = this.#past.get(lock) ?? [{ from: 0, words: wordsOf(free) }]
    const words = wordsOf(seen)
    const was = past.filter((one, at) => one.from <= to && (past[at + 1]?.from ?? Infinity) > from)
    if (was.some((one) => one.words === words)) return undefined
    return `a read of ${lock} returns ${words}; between entries ${from} and ${to} it was ${
      was.map((one) => one.words).join(", then ")
    }`
  }

  /** The locks that have any history. */
  get names(): Iterable<string> {
    return this.#past.keys()
  }
}

const free: Seen = { mode: null, permits: 1, holders: [], queueLength: 0, lastToken: null }

const wordsOf = ({ holders, lastToken, mode, permits, queueLength }: Seen): string => {
  const tokens = holders.map(({ token }) => token).toSorted((a, b) => a - b).join(" ")
  return `[${mode ?? "free"}, ${permits} permits, tokens ${tokens}, ${queueLength} waiting, last ${lastToken}]`
}
