/**
 * Turns a condition that is checked periodically into a stable state. Each check that finds the condition adds a point,
 * and each other check removes one. The state is on from `checks` points until none is left, so neither a single
 * outlier nor a single good check changes it.
 */
export class Hysteresis {
  readonly #checks: number
  #points = 0
  #isOn = false

  constructor(checks: number) {
    this.#checks = checks
  }

  get isOn(): boolean {
    return this.#isOn
  }

  /** Whether no recent check has found the condition. */
  get isClear(): boolean {
    return this.#points === 0
  }

  /** Records one check, and returns the state. */
  check(isFound: boolean): boolean {
    this.#points = Math.max(0, Math.min(this.#checks, this.#points + (isFound ? 1 : -1)))
    this.#isOn = this.#points === this.#checks || (this.#isOn && this.#points > 0)
    return this.#isOn
  }
}
