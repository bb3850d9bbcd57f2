/**
 * A limit on the use of one resource. Budgets nest, so that a call counts against its connection and its node.
 */
export class Budget {
  readonly #max: number
  readonly #parent: Budget | undefined
  #used = 0

  constructor(max: number, parent?: Budget) {
    this.#max = max
    this.#parent = parent
  }

  /** Takes nothing and returns false if this budget or an enclosing one has too little left. */
  take(amount: number): boolean {
    if (this.#used + amount > this.#max || this.#parent?.take(amount) === false) return false
    this.#used += amount
    return true
  }

  /** Without an amount, releases everything. */
  release(amount: number = this.#used): void {
    const released = Math.min(amount, this.#used)
    this.#used -= released
    this.#parent?.release(released)
  }
}
