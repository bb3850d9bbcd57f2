/**
 * A limit on the use of one resource, such as bytes or open calls. Budgets can be nested, so that a request counts
 * against both its connection and its port.
 */
export class Budget {
  readonly max: number
  readonly #parent: Budget | undefined
  #used = 0

  constructor(max: number, parent?: Budget) {
    this.max = max
    this.#parent = parent
  }

  get used(): number {
    return this.#used
  }

  get available(): number {
    return Math.min(this.max - this.#used, this.#parent?.available ?? Infinity)
  }

  /** Retains an amount if it is available, and otherwise returns false. */
  take(amount: number): boolean {
    if (amount > this.available) return false
    this.retain(amount)
    return true
  }

  /** Counts an amount that is already in use, even beyond the limit. */
  retain(amount: number): void {
    this.#used += amount
    this.#parent?.retain(amount)
  }

  /** Returns an amount to the budget, by default everything it has retained. */
  release(amount: number = this.#used): void {
    const released = Math.min(amount, this.#used)
    this.#used -= released
    this.#parent?.release(released)
  }
}
