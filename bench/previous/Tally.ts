/** Records what one kind of client experiences in one situation. */
import { Array, Effect, Number } from "effect"
import type { Figures, Row } from "./Verdict.ts"

export class Tally {
  readonly errors: Array<string> = []
  readonly losses: Array<string> = []
  readonly warnings: Array<string> = []
  readonly #delays: Array<number> = []

  /** Times a call, which returns its error or null. */
  call<R>(call: Effect.Effect<string | null, never, R>): Effect.Effect<void, never, R> {
    return Effect.suspend(() => {
      const startedAt = performance.now()
      return Effect.map(call, (error) => {
        this.#delays.push(performance.now() - startedAt)
        if (error !== null) this.errors.push(error)
      })
    })
  }

  figures(connections: number): Figures & Pick<Row, "messages"> {
    if (this.#delays.length === 0) throw new Error("a situation made no call")
    return {
      calls: this.#delays.length,
      failed: this.errors.length,
      lost: this.losses.length,
      connections,
      warnings: this.warnings.length,
      delay: Math.round(Number.sumAll(this.#delays) / this.#delays.length),
      messages: Array.dedupe([...this.losses, ...this.errors, ...this.warnings])
    }
  }
}
