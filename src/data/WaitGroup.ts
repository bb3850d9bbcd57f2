/**
 * Counts operations in flight, and runs callbacks when the count returns to zero.
 */
export class WaitGroup {
  #count = 0
  readonly #callbacks: Array<() => void> = []

  /** Adds one operation. Call the returned function exactly once, when the operation has ended. */
  add(): () => void {
    this.#count += 1
    return () => {
      this.#count -= 1
      if (this.#count > 0) return
      for (const callback of this.#callbacks.splice(0)) callback()
    }
  }

  /**
   * Calls `onIdle` when all operations have ended. If no operation is in flight, returns false without calling
   * `onIdle`.
   */
  wait(onIdle: () => void): boolean {
    if (this.#count === 0) return false
    this.#callbacks.push(onIdle)
    return true
  }
}
