/** The revocation watcher ends denied operations, and restarts after it was idle. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { AccessTable } from "../../../src/access/AccessTable.ts"
import { Unauthenticated } from "../../../src/api/ProblemsAfterFirstRelease.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import { makeRevocationWatcher } from "../../../src/server/access/RevocationWatcher.ts"

const asked = { request: "n1/1/1", by: "operator", from: "" }

describe("An operation in progress", () => {
  it.effect("an operation in progress ends within half a second each time authentication is enabled", () =>
    Effect.gen(function*() {
      const table = new AccessTable()
      const refusalOf = () => table.requiresAuthentication ? new Unauthenticated({ detail: "closed" }) : null
      const watchPermission = yield* makeRevocationWatcher(() => table, refusalOf, Effect.void)
      for (const _ of [1, 2]) {
        const told: Array<string> = []
        watchPermission(noCredentials, "watch", "jobs/*", ({ _tag }) => told.push(_tag))
        yield* TestClock.adjust("10 seconds")
        assert.deepStrictEqual(told, [])
        table.apply({ _tag: "Close", ...asked }, 0)
        yield* TestClock.adjust("500 millis")
        assert.deepStrictEqual(told, ["Unauthenticated"])
        table.apply({ _tag: "Open", ...asked }, 0)
        yield* TestClock.adjust("10 seconds")
      }
    }))
})
