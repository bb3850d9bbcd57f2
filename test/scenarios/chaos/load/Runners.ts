/**
 * The clients of a chaos run that run jobs once for each key. Some runs fail, and some stall past their lease before
 * they try to complete. The responses must show that no grant for a key follows its completion.
 */
import { Effect, Random } from "effect"
import { type ChaosContext, send } from "./HttpClient.ts"
import type { Finding } from "./Verdict.ts"
import { within } from "./Workers.ts"

/** The tokens that the responses have reported for one key of one lock. */
interface Run {
  readonly granted: Set<number>
  /** The grants whose holders requested a completion. */
  readonly succeeded: Set<number>
  /** From confirmed completions and from `already-done`. */
  readonly completed: Set<number>
}

export class Runs {
  readonly #runs = new Map<number, Run>()
  /** The first key that no runner has seen complete. */
  next = 0

  of(key: number): Run {
    const run: Run = this.#runs.get(key) ?? { granted: new Set(), succeeded: new Set(), completed: new Set() }
    this.#runs.set(key, run)
    return run
  }

  completed(key: number, token: number): void {
    this.of(key).completed.add(token)
    this.next = Math.max(this.next, key + 1)
  }

  findings(): ReadonlyArray<Finding> {
    if (this.next === 0) return [{ rule: "vacuous run", message: "no run key was completed" }]
    return [...this.#runs].flatMap(([key, run]) => {
      const fault = faultOf(run)
      return fault === null ? [] : [{ rule: "run key", message: `key ${key} ${fault}` }]
    })
  }
}

/** Tokens increase with each grant, so a later grant has a greater token than the one that completed the key. */
const faultOf = ({ completed, granted, succeeded }: Run): string | null => {
  const [token, another] = completed
  if (token === undefined) return null
  if (another !== undefined) return `was completed by the tokens ${token} and ${another}`
  if (!succeeded.has(token)) return `was completed by token ${token}, whose holder did not request that`
  const last = Math.max(...granted)
  return last > token ? `was granted with token ${last} after token ${token} had completed it` : null
}

const ttlMs = 2_000

/** Fewer than a lock remembers, so that even a long-delayed request finds its key. */
const keysPerLock = 250

const lockOf = (key: number) => `job ${Math.floor(key / keysPerLock)}`

export const runner = Effect.fnUntraced(function*(context: ChaosContext, label: string, runs: Runs) {
  while (!context.isOver) {
    const key = Math.max(0, runs.next - ((yield* within(0.2)) ? yield* Random.nextIntBetween(1, 20) : 0))
    const acquire = { name: lockOf(key), runKey: `${key}`, label, ttlMs, waitMs: 1_000 }
    const { body, status } = (yield* send(context, "POST", "/v1/locks/acquire", acquire)).reply
    if (status === 200) yield* work(context, runs, key, { session: body["session"], token: Number(body["token"]) })
    else if (body["type"] === "/problems/already-done") runs.completed(key, Number(body["token"]))
    else if (body["type"] !== "/problems/wait-timeout" && body["type"] !== "/problems/session-expired") {
      context.recorder.fault("unexpected answer", `an acquire of key ${key} got ${JSON.stringify(body)}`)
    }
    // The records never expire, so the pace keeps them from looking like a leak.
    yield* Effect.sleep(yield* Random.nextIntBetween(0, 300))
  }
})

const work = Effect.fnUntraced(
  function*(
    context: ChaosContext,
    runs: Runs,
    key: number,
    grant: { readonly session: unknown; readonly token: number }
  ) {
    runs.of(key).granted.add(grant.token)
    yield* Effect.sleep((yield* within(0.02)) ? ttlMs + 500 : yield* Random.nextIntBetween(0, 100))
    const complete = yield* within(0.7)
    if (complete) runs.of(key).succeeded.add(grant.token)
    const { reply } = yield* send(context, "POST", "/v1/locks/release", { name: lockOf(key), ...grant, complete })
    if (reply.body["completed"] === true) runs.completed(key, grant.token)
    else if (complete && reply.status === 200) {
      context.recorder.fault("run key", `token ${grant.token} was released without completing key ${key}`)
    }
  }
)
