/**
 * Checks every operation in the permission table for each kind of caller: no key, an unknown key, a key without the
 * permission, and a key with it.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger, References } from "effect"
import { TestClock } from "effect/testing"
import { Forbidden } from "../../../src/api/Problems.ts"
import { errorOf } from "../../../src/client/engine/CallErrors.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { type Caller, noCredentials } from "../../../src/server/access/Caller.ts"
import { type Operation, required, type Requirement } from "../../../src/server/access/RequiredPermissions.ts"
import { makeTraffic, Traffic } from "../../../src/server/metrics/TrafficCounters.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { accountWith, change } from "./Accounts.ts"
import { rights } from "./SamplePermissions.ts"

const live = Layer.provideMerge(Guard.layer, [MemoryNode.layer, serverDefaults])

const withKey = (key: string): Caller => ({ ...noCredentials, key, isPrivate: true })

const operations = Object.entries(required) as ReadonlyArray<[Operation, Requirement]>

const isForAdministrators = (operation: Operation) =>
  [
    "accounts",
    "applyAccounts",
    "makeKey",
    "setRights",
    "revoke",
    "closeAccess",
    "openAccess",
    "authenticationStatus",
    "accessLog"
  ]
    .includes(operation)

const tagOf = (guard: Guard["Service"], caller: Caller, operation: Operation) =>
  guard.authorize(caller, operation, "jobs/a")?._tag ?? "allowed"

describe("Authorization with authentication enabled", () => {
  it.effect.each(operations)(
    "with authentication enabled, %s requires the permission %s",
    ([operation, right]) =>
      Effect.gen(function*() {
        const guard = yield* Guard
        const [enough, tooLittle] = rights[right]
        yield* change({ _tag: "Close" })
        yield* accountWith("can", enough)
        if (tooLittle !== "") yield* accountWith("cannot", tooLittle)
        assert.deepStrictEqual(
          [noCredentials, withKey("other"), withKey("cannot"), withKey("can"), { ...noCredentials, isOperator: true }]
            .map((caller) => tagOf(guard, caller, operation)),
          [
            "Unauthenticated",
            "Unauthenticated",
            tooLittle === "" ? "Unauthenticated" : "Forbidden",
            right === "cluster key" ? "Forbidden" : "allowed",
            "allowed"
          ]
        )
      }).pipe(Effect.provide(live))
  )
})

describe("Authorization with authentication disabled", () => {
  it.effect.each(operations)(
    "with authentication disabled, %s needs no key, unless it administers access",
    ([operation]) =>
      Effect.gen(function*() {
        const expected = isForAdministrators(operation) ? "Unauthenticated" : "allowed"
        assert.strictEqual(tagOf(yield* Guard, noCredentials, operation), expected)
      }).pipe(Effect.provide(live))
  )
})

const detailOf = (guard: Guard["Service"], caller: Caller, operation: Operation, name?: string) =>
  guard.authorize(caller, operation, name)?.detail

describe("A denial", () => {
  it.effect("a denial includes the command that grants the missing permission", () =>
    Effect.gen(function*() {
      const guard = yield* Guard
      yield* accountWith("worker", "acquire:jobs/*")
      yield* change({ _tag: "Close" })
      assert.strictEqual(
        detailOf(guard, noCredentials, "Acquire", "a"),
        "the cluster requires a key: set HOLDFAST_KEY or HOLDFAST_KEY_FILE. An operator can create one with: " +
          "holdfast key new NAME --allow 'acquire:jobs/*'"
      )
      assert.strictEqual(
        detailOf(guard, withKey("worker"), "Acquire", "deploy/prod"),
        "worker may not acquire \"deploy/prod\": it has acquire:jobs/*. To allow it: " +
          "holdfast key set-permissions worker 'acquire:jobs/*' acquire:deploy/prod"
      )
      assert.strictEqual(
        detailOf(guard, withKey("worker"), "members"),
        "worker may not read the cluster state: it has acquire:jobs/*. To allow it: " +
          "holdfast key set-permissions worker 'acquire:jobs/*' see"
      )
      assert.strictEqual(
        detailOf(guard, withKey("worker"), "Acquire", "odd*name"),
        "worker may not acquire \"odd*name\": it has acquire:jobs/*. " +
          "No permission matches only this lock, because its name contains a *"
      )
      yield* TestClock.adjust("1 day")
      yield* change({ _tag: "Revoke", account: "worker", key: null }, "ann")
      assert.strictEqual(
        detailOf(guard, withKey("worker"), "status"),
        "this key of worker was revoked on 1970-01-02 by ann"
      )
    }).pipe(Effect.provide(live)))

  it.effect("a denial names the requested lock, even if opening the session failed", () =>
    Effect.gen(function*() {
      const guard = yield* Guard
      yield* accountWith("looker", "look:jobs/*")
      const detail = detailOf(guard, withKey("looker"), "OpenSession") ?? ""
      const words = "looker may not acquire any lock: it has look:jobs/*. To allow it: " +
        "holdfast key set-permissions looker 'look:jobs/*' "
      assert.strictEqual(detail, `${words}acquire:NAME`)
      const refusal = errorOf({ name: "deploy/prod", params: {} }, new Forbidden({ detail }))
      assert.strictEqual("detail" in refusal && refusal.detail, `${words}acquire:deploy/prod`)
    }).pipe(Effect.provide(live)))

  it.effect("a denial reports an expired key, and a key sent in plaintext", () =>
    Effect.gen(function*() {
      const guard = yield* Guard
      yield* change({ _tag: "MakeKey", account: "old", may: ["see"], hash: "old", endsAt: -1 })
      assert.match(detailOf(guard, withKey("old"), "status") ?? "", /^this key of old expired on 1969-12-31/)
      assert.match(detailOf(guard, { ...noCredentials, key: "old" }, "status") ?? "", /must be replaced/)
    }).pipe(Effect.provide(live)))

  it.effect("a denial has `keyKnown` only for a revoked or expired key", () =>
    Effect.gen(function*() {
      const guard = yield* Guard
      yield* change({ _tag: "MakeKey", account: "expired", may: ["see"], hash: "expired", endsAt: -1 })
      yield* accountWith("revoked", "see")
      yield* change({ _tag: "Revoke", account: "revoked", key: null })
      const denialOf = (key: string) => guard.authorize(withKey(key), "status")
      for (const key of ["expired", "revoked"]) assert.propertyVal(denialOf(key), "keyKnown", true)
      assert.notProperty(denialOf("unknown"), "keyKnown")
    }).pipe(Effect.provide(live)))

  it.effect("a denial reports expiry by the node's clock, which never affects keys without an expiry", () =>
    Effect.gen(function*() {
      const guard = yield* Guard
      yield* accountWith("steady", "see")
      yield* change({ _tag: "MakeKey", account: "month", may: ["see"], hash: "month", endsAt: 30 * 86_400_000 })
      assert.isUndefined(detailOf(guard, withKey("month"), "status"))
      yield* TestClock.adjust("366 days")
      assert.match(detailOf(guard, withKey("month"), "status") ?? "", /^this key of month expired on 1970-01-31/)
      assert.isUndefined(detailOf(guard, withKey("steady"), "status"))
      yield* TestClock.setTime(-366 * 86_400_000)
      assert.isUndefined(detailOf(guard, withKey("month"), "status"))
    }).pipe(Effect.provide(live)))
})

describe("Denials", () => {
  it.effect("denials are counted by reason, and logged once a minute per account and permission", () => {
    const traffic = makeTraffic()
    const lines: Array<string> = []
    const logger = Logger.make(({ fiber }) => {
      const { account, right } = fiber.getRef(References.CurrentLogAnnotations)
      lines.push(`${String(account)} ${String(right)}`)
    })
    return Effect.gen(function*() {
      const guard = yield* Guard
      yield* accountWith("worker", "look:*")
      yield* change({ _tag: "Close" })
      const ask = Effect.gen(function*() {
        for (const caller of [noCredentials, withKey("worker"), withKey("other"), withKey("another")]) {
          guard.authorize(caller, "Acquire", "a")
          guard.authorize(caller, "Acquire", "b")
        }
        yield* Effect.yieldNow
      })
      yield* ask
      assert.deepStrictEqual(
        [...traffic.refusals.values()],
        [
          { right: "acquire", reason: "no-key", count: 2 },
          { right: "acquire", reason: "no-right", count: 2 },
          { right: "acquire", reason: "bad-key", count: 4 }
        ]
      )
      const once = ["anonymous acquire", "worker acquire", "unknown acquire"]
      assert.deepStrictEqual(lines, once)
      yield* TestClock.adjust("1 minute")
      yield* ask
      assert.deepStrictEqual(lines, [...once, ...once])
    }).pipe(
      Effect.provide(Layer.provideMerge(live, Logger.layer([logger]))),
      Effect.provideService(Traffic, traffic)
    )
  })
})
