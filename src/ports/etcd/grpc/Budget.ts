/**
 * A usage limit for one resource. Budgets can be nested, so that a call counts against both its connection and node.
 */
export class Budget {
  readonly #max: number
  readonly #parent: Budget | undefined
  #used = 0

  constructor(max: number, parent?: Budget) {
    this.#max = max
    this.#parent = parent
  }

  /** Reserves an amount. Returns false and reserves nothing if this budget or a parent budget has too little left. */
  take(amount: number): boolean {
    if (this.#used + amount > this.#max || this.#parent?.take(amount) === false) return false
    this.#used += amount
    return true
  }

  /** Returns an amount to the budget. By default, it returns everything that was reserved. */
  release(amount: number = this.#used): void {
    const released = Math.min(amount, this.#used)
    this.#used -= released
    this.#parent?.release(released)
  }
}
