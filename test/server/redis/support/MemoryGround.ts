/**
 * Locks in the memory of a test, for the steps of the Redis port. What happens between two steps is up to the test.
 */
import { Effect } from "effect"
import type { Held, Seen } from "../../../../src/server/redis/TransactionView.ts"
import type { RedisError } from "../../../../src/server/redis/Reply.ts"
import type { Ground } from "../../../../src/server/redis/Transaction.ts"

export class MemoryGround implements Ground {
  readonly locks = new Map<string, Held>()
  /** What the node has heard of them. */
  readonly known = new Map<string, Held>()
  /** What was done, in short. */
  readonly steps: Array<string> = []
  /** Runs before each step. */
  before: (step: string) => void = () => {}
  refusal: RedisError | null = null
  #token = 0

  hold(name: string, value: string, session: string | null = "s"): Held {
    const held = { token: this.#token += 1, value, expiresInMs: 5_000, session }
    this.locks.set(name, held)
    return held
  }

  readHere(name: string): Effect.Effect<Seen> {
    return Effect.sync(() => this.known.get(name) ?? "free")
  }

  read(name: string): Effect.Effect<Seen, RedisError> {
    return this.#step(`read ${name}`, () => this.locks.get(name) ?? "free")
  }

  take({ name, ttlMs, value }: Parameters<Ground["take"]>[0]) {
    let token: number | null = null
    const answer = this.#step(`take ${name}`, () => {
      if (this.locks.has(name)) return null
      token = this.#token += 1
      this.locks.set(name, { token, value, expiresInMs: ttlMs, session: "s" })
      return token
    })
    const undo = () => {
      this.steps.push(`undo ${name}`)
      if (this.locks.get(name)?.token === token) this.locks.delete(name)
    }
    return { answer, undo }
  }

  extend({ held, name, ttlMs }: Parameters<Ground["extend"]>[0]): Effect.Effect<boolean, RedisError> {
    return this.#step(`extend ${name}`, () => {
      const isTheirs = this.locks.get(name)?.token === held.token
      if (isTheirs) this.locks.set(name, { ...held, expiresInMs: ttlMs })
      return isTheirs
    })
  }

  release({ held, name }: Parameters<Ground["release"]>[0]): Effect.Effect<boolean, RedisError> {
    return this.#step(`release ${name}`, () => this.locks.get(name)?.token === held.token && this.locks.delete(name))
  }

  #step<A>(step: string, work: () => A): Effect.Effect<A, RedisError> {
    return Effect.suspend(() => {
      this.before(step)
      this.steps.push(step)
      return this.refusal === null ? Effect.succeed(work()) : Effect.fail(this.refusal)
    })
  }
}
