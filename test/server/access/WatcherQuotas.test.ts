/** The quota of a watcher: which account it counts against, and whether it may use the reserve. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { type Caller, noCredentials } from "../../../src/server/access/Caller.ts"
import { guardEvents } from "../../../src/server/access/GuardedServices.ts"
import type { WatcherAccess } from "../../../src/server/events/Events.ts"
import { accountWith, as, change, live, operator, withKey } from "./Accounts.ts"

const quotaOf = Effect.fnUntraced(function*(caller: Caller) {
  const quotas: Array<WatcherAccess["quota"] | undefined> = []
  const events = guardEvents(yield* Guard, (yield* RaftNode).access, {
    watch: (_, audience) =>
      Effect.sync(() => {
        quotas.push(audience?.quota)
        return Stream.empty
      }),
    isStale: () => false,
    drain: Effect.void
  })
  yield* Effect.asVoid(as(caller)(events.watch({ prefix: "jobs/" })))
  return quotas[0]
})

describe("A watcher", () => {
  it.effect("a watcher counts against its account, and may use the reserve with the `see` permission", () =>
    Effect.gen(function*() {
      yield* accountWith("worker", "look:*")
      yield* accountWith("boss", "look:*", "see")
      yield* change({ _tag: "Close" })
      yield* change({ _tag: "SetRights", account: "anonymous", may: ["look:*"] })
      assert.deepStrictEqual(yield* quotaOf(withKey("worker")), { account: "worker", mayUseReserve: false })
      assert.deepStrictEqual(yield* quotaOf(withKey("boss")), { account: "boss", mayUseReserve: true })
      assert.deepStrictEqual(yield* quotaOf(operator), { account: "operator", mayUseReserve: true })
      assert.deepStrictEqual(yield* quotaOf({ ...noCredentials, from: "127.0.0.1" }), {
        account: "anonymous",
        mayUseReserve: false
      })
    }).pipe(Effect.provide(live)))

  it.effect("without authentication, a keyless watcher has no account, and may use the reserve if local", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* quotaOf({ ...noCredentials, from: "10.0.0.7" }), {
        account: null,
        mayUseReserve: false
      })
      assert.deepStrictEqual(yield* quotaOf({ ...noCredentials, from: "127.0.0.1" }), {
        account: null,
        mayUseReserve: true
      })
    }).pipe(Effect.provide(live)))
})
