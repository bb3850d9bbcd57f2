/** Inspects and force-releases the locks of the applications. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { LockClient } from "../../../src/client/LockClient.ts"
import { until } from "../../support/Until.ts"

const stateOf = (lock: string) => LockClient.use((locks) => locks.get(lock))

export const tokensOf = (lock: string) => Effect.map(stateOf(lock), ({ holders }) => holders.map(({ token }) => token))

type State = Effect.Success<ReturnType<typeof stateOf>>

const untilState = (lock: string, what: string, holds: (state: State) => boolean) =>
  until(`${lock} ${what}`, Effect.map(stateOf(lock), (state) => holds(state) || null))

export const untilQueued = (lock: string, waiters: number) =>
  untilState(lock, `has ${waiters} waiters`, ({ queueLength }) => queueLength === waiters)

export const untilFree = (lock: string) => untilState(lock, "is free", ({ holders }) => holders.length === 0)

export const untilKept = (lock: string) =>
  untilState(lock, "is in its minimum hold", ({ holders }) => holders[0]?.kept === true)

/** Checks that the holder with this token keeps renewing the lock, whose TTL is 10 seconds. */
export const assertOutlastsTtl = Effect.fnUntraced(function*(lock: string, token: number) {
  const holder = (yield* stateOf(lock)).holders.find((one) => one.token === token)
  assert.isAtMost(holder?.expiresInMs ?? Infinity, 10_000)
  yield* Effect.sleep("11 seconds")
  assert.include(yield* tokensOf(lock), token)
})

/** Makes one holder, if there is any, lose the lock at once. */
export const forceRelease = Effect.fnUntraced(function*(lock: string) {
  const [token] = yield* tokensOf(lock)
  if (token !== undefined) yield* LockClient.use((locks) => locks.free(lock, { token, within: 0 }))
})
