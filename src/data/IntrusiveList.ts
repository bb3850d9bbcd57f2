/**
 * An intrusive doubly linked list of records of any kind, in creation order.
 *
 * A record is appended when it is created and removed when it ends, both in O(1). Locks and sessions are created before
 * their holders and waiters, so a forward scan never encounters a reference to a later record. The lists within each
 * lock and session have the same order.
 */
export interface Linked<T> {
  /** The adjacent records. Only the list sets these fields. */
  older: T | undefined
  newer: T | undefined
}

export interface Created<T> extends Linked<T> {
  /** The creation sequence number, which is unique. */
  readonly order: number
}

export class IntrusiveList<T extends Linked<T>> {
  #first: T | undefined = undefined
  #last: T | undefined = undefined

  get first(): T | undefined {
    return this.#first
  }

  get last(): T | undefined {
    return this.#last
  }

  /** Appends the newest record. */
  add(record: T): void {
    record.older = this.#last
    if (this.#last === undefined) this.#first = record
    else this.#last.newer = record
    this.#last = record
  }

  remove(record: T): void {
    if (record.older === undefined) this.#first = record.newer
    else record.older.newer = record.newer
    if (record.newer === undefined) this.#last = record.older
    else record.newer.older = record.older
    record.older = undefined
    record.newer = undefined
  }
}
