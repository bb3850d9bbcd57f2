/**
 * Collects invariant violations in the node harness. A violation may be detected deep inside a node or client, where a
 * thrown error would look like that component's own. It is therefore recorded here, and ends the run at the next step.
 */
import { Cause, Exit } from "effect"
import { checked } from "../../../src/sim/Violation.ts"

export class ViolationLog {
  #fail: Error | undefined

  /** Runs a check. Only the first failure is kept. */
  check(rule: string, check: () => void): void {
    this.guard(() => checked(rule, check))
  }

  /** Runs a check whose errors already name the invariant. */
  guard(check: () => void): void {
    try {
      check()
    } catch (cause) {
      this.#fail ??= cause instanceof Error ? cause : new Error(String(cause))
    }
  }

  /** Records a violation. */
  report(text: string): void {
    this.#fail ??= new Error(text)
  }

  /** Records the defect that has ended a fiber, if any. */
  readonly observe = (exit: Exit.Exit<unknown>): void => {
    if (Exit.isFailure(exit) && Cause.hasDies(exit.cause)) this.report(`a fiber has died: ${Cause.pretty(exit.cause)}`)
  }

  /** Throws the recorded failure, if there is one. */
  assert(): void {
    if (this.#fail) throw this.#fail
  }
}
