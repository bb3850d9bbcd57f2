/**
 * Checks what a linearizable read shows of a lock. It must be the lock's state after some entry: not before the last
 * one that any node had applied when the read was asked for, and not after the last one when it was answered
 * (dissertation §6.4).
 */
import type { LockView } from "../../../src/spec/Vocabulary.ts"

/** The part of a view that does not change with time alone. */
export type Seen = Pick<LockView, "mode" | "permits" | "queueLength" | "lastToken"> & {
  readonly holders: ReadonlyArray<{ readonly token: number }>
}

export class Looks {
  /** Each state that a lock had, and the entry that began it. */
  readonly #past = new Map<string, Array<{ readonly from: number; readonly words: string }>>()

  /** Notes a lock's state after an entry. */
  note(index: number, lock: string, seen: Seen): void {
    const past = this.#past.get(lock) ?? [{ from: 0, words: wordsOf(free) }]
    this.#past.set(lock, past)
    const words = wordsOf(seen)
    if (past.at(-1)!.words !== words) past.push({ from: index, words })
  }

  /** What is wrong with a view; undefined if the lock was in that state between the two entries. */
  fault(lock: string, seen: Seen, from: number, to: number): string | undefined {
    const past = this.#past.get(lock) ?? [{ from: 0, words: wordsOf(free) }]
    const words = wordsOf(seen)
    const was = past.filter((one, at) => one.from <= to && (past[at + 1]?.from ?? Infinity) > from)
    if (was.some((one) => one.words === words)) return undefined
    return `a look at ${lock} shows ${words}; between the entries ${from} and ${to} it was ${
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
  return `[${mode ?? "free"}, ${permits} permits, tokens ${tokens}, ${queueLength} wait, last ${lastToken}]`
}
