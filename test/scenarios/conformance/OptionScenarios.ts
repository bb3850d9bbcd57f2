/**
 * The pairs of options that conflict. A client library must reject such a pair, or apply both options.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import type { RunOptions } from "../../support/adapters/Adapter.ts"
import {
  type Context,
  failure,
  finish,
  forVariants,
  hold,
  lossReason,
  type Scenario,
  shortTtlMs,
  type Step
} from "./Scenario.ts"

type Outcome = (context: Context, options: Partial<RunOptions>) => Step

const isRejected: Outcome = Effect.fnUntraced(function*({ client, cluster, name }, options) {
  assert.equal(yield* failure(client, { name, ...options }), "invalid-request")
  assert.deepEqual((yield* cluster.inspect(name)).holders, [])
})

const maxHoldMs = 1_800_000

const isKeptForMaxHold: Outcome = Effect.fnUntraced(function*({ client, cluster, name }, options) {
  yield* finish(yield* hold(client, { name, ...options }))
  const { holders } = yield* cluster.waitFor(name, "the lock is kept", ({ holders }) => holders[0]?.kept === true)
  const { expiresInMs } = holders[0]!
  assert.ok(expiresInMs > maxHoldMs / 2 && expiresInMs <= maxHoldMs, `the lock is kept for ${expiresInMs} ms`)
})

const isLostWithoutProgress: Outcome = Effect.fnUntraced(function*({ client, name }, options) {
  const hung = yield* hold(client, { name, ttlMs: shortTtlMs, ...options })
  assert.equal(yield* lossReason(hung), "no-progress")
  assert.equal(yield* hung.finish, "lock-lost")
})

const withSecondLock = (outcome: Outcome): Outcome => (context, options) =>
  outcome(context, { ...options, also: [`${context.name}/second`] })

type Pair = readonly [options: Partial<RunOptions>, inTypeScript: Outcome, inOtherLibraries: Outcome]

const pairs: Readonly<Record<string, Pair>> = {
  "atLeast above maxHold": [{ atLeastMs: 2 * maxHoldMs, maxHoldMs }, isRejected, isRejected],
  "atLeast equal to maxHold": [{ atLeastMs: maxHoldMs, maxHoldMs }, isKeptForMaxHold, isKeptForMaxHold],
  "shared with permits": [{ shared: true, permits: 2 }, isRejected, isRejected],
  "shared with take": [{ shared: true, take: 2 }, isRejected, isRejected],
  "take above permits": [{ permits: 2, take: 3 }, isRejected, isRejected],
  "progress with two locks": [{ progressMs: 500 }, withSecondLock(isRejected), withSecondLock(isLostWithoutProgress)]
}

export const conflictingPairs: Scenario = {
  title: "options: no option of a conflicting pair is silently ignored",
  run: forVariants(Object.keys(pairs), (context, title) => {
    const [options, inTypeScript, inOtherLibraries] = pairs[title]!
    return (context.library === "typescript" ? inTypeScript : inOtherLibraries)(context, options)
  })
}
