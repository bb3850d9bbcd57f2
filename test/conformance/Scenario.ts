/**
 * The shape of a conformance scenario, and the steps that scenarios share.
 *
 * Scenarios run on busy machines, so they assert order and counts, not durations. A lock that must survive has a long
 * TTL, and a lock that must be lost has a short one.
 */
import { Effect, type Scope } from "effect"
import assert from "node:assert/strict"
import type { Adapter, Client, Run, RunOptions } from "./Adapter.ts"
import type { Cluster } from "./Cluster.ts"

export interface Context {
  readonly cluster: Cluster
  readonly adapter: Adapter
  /** A client of all nodes, which the subject's scenarios share. */
  readonly client: Client
  /** A lock name that no other scenario or subject uses. */
  readonly name: string
  /** The subject's account, and the file that `HOLDFAST_KEY_FILE` names. */
  readonly account: { readonly name: string; readonly keyId: string; readonly keyFile: string }
}

export type Step<A = unknown> = Effect.Effect<A, never, Scope.Scope>

export type Scenario =
  & { readonly title: string }
  & (
    | { readonly run: (context: Context) => Step }
    /** All subjects `prepare`, then the cluster gets the `fault` once, and then each runs the step it has returned. */
    | { readonly prepare: (context: Context) => Step<Step>; readonly fault: (cluster: Cluster) => Step }
  )

const longTtlMs = 120_000
export const shortTtlMs = 5_000

type Options = Partial<RunOptions> & { readonly name: string }

/** Waits for the grant, and returns its token. */
export const granted = Effect.fnUntraced(function*(run: Run) {
  const outcome = yield* run.events.next("granted", "done")
  assert.ok(outcome.event === "granted", `expected a grant, got ${JSON.stringify(outcome)}`)
  return outcome.token
})

export const hold = Effect.fnUntraced(function*(client: Client, options: Options) {
  const run = yield* client.run({ ttlMs: longTtlMs, ...options })
  return { ...run, token: yield* granted(run) }
})

/** Returns once the request is in the lock's queue. */
export const enqueue = Effect.fnUntraced(function*(cluster: Cluster, client: Client, options: Options) {
  const { queueLength: before } = yield* cluster.inspect(options.name)
  const run = yield* client.run({ ttlMs: longTtlMs, ...options })
  yield* cluster.waitFor(options.name, "the waiter is queued", ({ queueLength }) => queueLength > before)
  return run
})

export const attempt = Effect.fnUntraced(function*(client: Client, options: Options) {
  const run = yield* client.run({ ttlMs: longTtlMs, ...options })
  return { run, outcome: yield* run.events.next("granted", "done") }
})

const unknownOutcomes: ReadonlySet<string | null> = new Set(["unavailable", "outcome-unknown", "no-leader"])

/** The rejection of an acquire. A stalled machine can make the outcome unknown, so that is retried. */
export const failure = Effect.fnUntraced(function*(client: Client, options: Options) {
  const { outcome } = yield* Effect.repeat(attempt(client, options), {
    while: ({ outcome }) => outcome.event === "done" && unknownOutcomes.has(outcome.error),
    times: 15
  })
  assert.ok(outcome.event === "done", `${options.name} was granted`)
  return outcome.error
})

export const finish = (run: Run) => Effect.map(run.finish, (error) => assert.equal(error, null))

export const lossReason = (run: Run) => Effect.map(run.events.next("lost"), ({ reason }) => reason)

export const becomesFree = (cluster: Cluster, name: string) =>
  cluster.waitFor(name, "no holder or waiter is left", (state) => state.holders.length + state.queueLength === 0)

/** Finishes the holder, and checks that the waiters then get the lock one at a time, in this order. */
export const handOver = Effect.fnUntraced(function*(
  { cluster, name }: Context,
  holder: Run & { readonly token: number },
  waiters: ReadonlyArray<Run>
) {
  let { token } = holder
  let current: Run = holder
  for (const [index, waiter] of waiters.entries()) {
    assert.ok(yield* current.isHeld, "the holder has lost the lock")
    for (const behind of waiters.slice(index)) assert.equal(behind.events.poll("granted"), undefined, "two holders")
    yield* finish(current)
    const next = yield* granted(waiter)
    assert.ok(next > token, `token ${next} follows ${token}`)
    assert.deepEqual((yield* cluster.inspect(name)).holders.map((one) => one.token), [next])
    token = next
    current = waiter
  }
  yield* finish(current)
  yield* becomesFree(cluster, name)
})
