/** The revocation watcher ends denied operations, and restarts after it was idle. */
import { assert, describe, expect, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { AccessTable } from "../../../src/access/AccessTable.ts"
import { Unauthenticated } from "../../../src/api/Problems.ts"
import { noCredentials } from "../../../src/server/access/Caller.ts"
import { makeRevocationWatcher } from "../../../src/server/access/RevocationWatcher.ts"
import { stub } from "../../support/Stub.ts"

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

describe("The checks of a watched operation", () => {
  const setUp = Effect.fnUntraced(function*(credential: object) {
    const table = { changes: 1, holderOf: (key: string) => key === "expiring" ? { key: { endsAt: 1_600 } } : undefined }
    const [check, refresh, onDenied] = [vi.fn((): Unauthenticated | null => null), vi.fn(), vi.fn()]
    const watchPermission = yield* makeRevocationWatcher(() => stub(table), check, Effect.sync(refresh))
    const caller = { ...noCredentials, ...credential }
    const watch = () => watchPermission(caller, "watch", "*", onDenied)
    const checksAfter = (millis: number) => Effect.map(TestClock.adjust(millis), () => check.mock.calls.length)
    return { caller, check, checksAfter, onDenied, refresh, table, watch }
  })

  it.effect.each([
    { cause: "its key expires", credential: { key: "expiring" } },
    { cause: "its token expires", credential: { token: { expiresAt: 1_600 } } },
    { cause: "its key is replaced", credential: { key: "a" }, next: { key: "b" } },
    { cause: "its token is replaced", credential: { token: {} }, next: { token: {} } },
    { cause: "the access table changes", credential: {}, changes: 2 }
  ])("an operation is checked again only when $cause", ({ changes = 1, credential, next }) =>
    Effect.gen(function*() {
      const { caller, checksAfter, table, watch } = yield* setUp(credential)
      watch()
      assert.strictEqual(yield* checksAfter(1_599), 1)
      Object.assign(caller, next)
      table.changes = changes
      assert.strictEqual(yield* checksAfter(1), 2)
    }))

  it.effect("a cluster without keys checks nothing, and a token with a withdrawn signing key is always checked", () =>
    Effect.gen(function*() {
      const { checksAfter, table, watch } = yield* setUp({ token: { isSigningKeyWithdrawn: true } })
      watch()
      table.changes = 0
      assert.strictEqual(yield* checksAfter(800), 0)
      table.changes = 1
      assert.strictEqual(yield* checksAfter(800), 2)
    }))

  it.effect("all operations share one timer, which stops after the last operation", () =>
    Effect.gen(function*() {
      const { check, checksAfter, onDenied, refresh, watch } = yield* setUp({})
      watch()()
      watch()
      check.mockReturnValue(new Unauthenticated({ detail: "" }))
      expect([yield* checksAfter(2_000), refresh.mock.calls.length, onDenied.mock.calls.length]).toEqual([1, 1, 1])
    }))
})
