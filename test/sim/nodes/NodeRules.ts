/**
 * What must hold while whole nodes run. A rule may be broken deep inside a node or a client, where a thrown error
 * would look like the node's own. So it is recorded here, and ends the run.
 */
import { checked } from "../../../src/sim/Violation.ts"

export class NodeRules {
  #broken: Error | undefined

  /** Runs a check. Only the first failure is kept. */
  check(rule: string, check: () => void): void {
    this.guard(() => checked(rule, check))
  }

  /** Runs a check that names its rule itself. */
  guard(check: () => void): void {
    try {
      check()
    } catch (cause) {
      this.#broken ??= cause instanceof Error ? cause : new Error(String(cause))
    }
  }

  /** Records a broken rule. */
  breaks(words: string): void {
    this.#broken ??= new Error(words)
  }

  /** Throws the recorded failure, if there is one. */
  assert(): void {
    if (this.#broken) throw this.#broken
  }
}
