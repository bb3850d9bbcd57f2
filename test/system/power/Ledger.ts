/** A load of acquires and releases, which records the acknowledged ones and checks that a cluster still has them. */
import { Effect, Random } from "effect"
import { acquire, release, show, tokensOf } from "../../support/Locks.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { until, untilTrue } from "../../support/Until.ts"

const heldMax = 30
const clients = 6

export class Ledger {
  acknowledged = 0
  readonly problems: Array<string> = []
  /** A lock whose last request has an unknown outcome is neither held nor released. */
  readonly #held = new Map<string, { readonly session: unknown; readonly token: number }>()
  readonly #released: Array<string> = []
  #locks = 0
  #lastToken = 0

  /** Runs until it is interrupted, also while nodes are down. */
  load(nodes: ReadonlyArray<TestNode>): Effect.Effect<void> {
    const client = (at: number) => {
      const node = nodes[at % nodes.length]!
      const write = Effect.suspend(() => this.#held.size > heldMax ? this.#release(node) : this.acquire(node))
      return Effect.forever(Effect.flatMap(write, (isAcknowledged) => Effect.sleep(isAcknowledged ? 0 : 50)))
    }
    return Effect.all(Array.from({ length: clients }, (_, at) => client(at)), { concurrency: clients, discard: true })
  }

  awaitWrites(count: number): Effect.Effect<void> {
    return Effect.suspend(() => {
      const target = this.acknowledged + count
      return untilTrue(() => this.acknowledged >= target)
    })
  }

  /** Returns whether the grant was acknowledged. Values of up to a page make the log's writes span several pages. */
  acquire(node: TestNode): Effect.Effect<boolean> {
    return Effect.gen({ self: this }, function*() {
      const [name, tokenBefore] = [`lock-${++this.#locks}`, this.#lastToken]
      const value = "v".repeat(yield* Random.nextIntBetween(1, 4_000))
      const { body, status } = yield* acquire(node, name, { ttlMs: 3_600_000, value })
      if (status !== 200) return false
      const token = Number(body["token"])
      if (!(token > tokenBefore)) this.problems.push(`token ${token} was granted after token ${tokenBefore}`)
      this.#lastToken = Math.max(this.#lastToken, token)
      this.#held.set(name, { session: body["session"], token })
      this.acknowledged++
      return true
    }).pipe(Effect.orElseSucceed(() => false))
  }

  /** Releases the oldest lock, and returns whether that was acknowledged. */
  #release(node: TestNode): Effect.Effect<boolean> {
    return Effect.gen({ self: this }, function*() {
      const [name, grant] = this.#held.entries().next().value!
      this.#held.delete(name)
      if ((yield* release(node, name, grant)).status !== 200) return false
      this.#released.push(name)
      this.acknowledged++
      return true
    }).pipe(Effect.orElseSucceed(() => false))
  }

  /** Checks the held locks, and those released since the last check. The load must not be running. */
  verify(node: TestNode): Effect.Effect<void> {
    const check = (name: string) =>
      Effect.gen({ self: this }, function*() {
        const read = Effect.map(show(node, name), (reply) => reply.status === 200 ? tokensOf(reply).join() : null)
        const found = yield* Effect.orDie(until(`${name} can be read`, read))
        const expected = String(this.#held.get(name)?.token ?? "")
        if (found !== expected) this.problems.push(`${name} has the tokens [${found}] instead of [${expected}]`)
      })
    return Effect.suspend(() =>
      Effect.forEach([...this.#held.keys(), ...this.#released.splice(0)], check, {
        concurrency: clients,
        discard: true
      })
    )
  }
}
