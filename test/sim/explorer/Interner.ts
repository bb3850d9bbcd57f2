/**
 * Numbers values by their content, so that the explorer compares and stores small integers instead of Raft states.
 */
import * as RaftLog from "../../../src/raft/RaftLog.ts"

export class Interner<A> {
  readonly #ids = new Map<string, number>()
  readonly #values: Array<A> = []
  readonly #contentOf: (value: A) => unknown

  constructor(contentOf: (value: A) => unknown = (value) => value) {
    this.#contentOf = contentOf
  }

  idOf(value: A): number {
    return cached(this.#ids, JSON.stringify(this.#contentOf(value), toPlainData), () => this.#values.push(value) - 1)
  }

  /** Returns the first value that had this number. */
  get(id: number): A {
    return this.#values[id]!
  }
}

export const cached = <Key, Value>(cache: Map<Key, Value>, key: Key, compute: () => Value): Value => {
  const known = cache.get(key)
  if (known !== undefined) return known
  const value = compute()
  cache.set(key, value)
  return value
}

function toPlainData(this: unknown, field: string, value: unknown): unknown {
  if (value instanceof Map || value instanceof Set) return [...value]
  if (field !== "buffer") return value
  // A log shares its buffer with its later versions.
  const log = this as RaftLog.RaftLog
  return RaftLog.slice(log, log.start.index, log.lastIndex)
}
