/**
 * Checks liveness while a minority is faulty: a committed grant reaches its waiter, and a released or abandoned lock
 * becomes free. In both cases, the cluster must not keep a grant that no program is using for longer than a bound.
 */
import { Effect, type Scope } from "effect"
import type { Oracle } from "./Oracle.ts"
import type { ViolationLog } from "./ViolationLog.ts"

/** The bound for a healthy client. The grant of any other client may also have to expire. */
const unusedMillisMax = 5_000

export class GrantChecker {
  /** The time of the latest grant to a worker. */
  grantedAt = 0
  readonly #oracle: Oracle
  readonly #violations: ViolationLog
  readonly #bounds = new Map<string, number>()
  readonly #uses = new Map<number, "in use" | "released">()
  readonly #unusedMillis = new Map<number, number>()

  constructor(oracle: Oracle, violations: ViolationLog) {
    this.#oracle = oracle
    this.#violations = violations
  }

  /** Starts checking the grants of the client with this label. */
  watch(label: string, expiryMillis: number): void {
    this.#bounds.set(label, unusedMillisMax + expiryMillis)
  }

  /** Records that a program uses a grant until the scope closes. */
  use(token: number): Effect.Effect<void, never, Scope.Scope> {
    return Effect.suspend(() => {
      this.#uses.set(token, "in use")
      this.#unusedMillis.delete(token)
      return Effect.addFinalizer(() => Effect.sync(() => this.#uses.set(token, "released")))
    })
  }

  /** Records that this much time has passed with a healthy majority. */
  advance(millis: number): void {
    for (const { holders, name } of this.#oracle.locks) {
      for (const { label, token } of holders) {
        const [use, bound = Infinity] = [this.#uses.get(token), this.#bounds.get(label)]
        if (use === "in use") continue
        const unusedMillis = (this.#unusedMillis.get(token) ?? 0) + millis
        this.#unusedMillis.set(token, unusedMillis)
        if (unusedMillis <= bound) continue
        const fault = use === "released" ? "a released lock stays held" : "a grant is neither delivered nor released"
        this.#violations.report(`${fault}: ${name}, token ${token} of ${label}, for more than ${bound} ms`)
      }
    }
  }
}
