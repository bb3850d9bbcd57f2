/**
 * Generates the owner IDs of one session. A random prefix keeps them distinct from owners that callers specify. The
 * prefix also depends on the nanosecond clock, because two copies of a process would draw the same random numbers.
 */
const prefixes = 36 ** 5

export class OwnerIds {
  readonly #seed: number
  #count = 0

  /** `random` is between 0 and 1. */
  constructor(random: number) {
    this.#seed = random * prefixes
  }

  next(nowMillis: number): string {
    this.#count += 1
    const nanos = this.#seed + nowMillis * 1e6
    // V8 is slow at the remainder of large numbers, and at formatting a number that is not a small integer.
    const prefix = (nanos - Math.floor(nanos / prefixes) * prefixes) | 0
    return `${prefix.toString(36)}-${this.#count.toString(36)}`
  }
}
