/** The permissions of each principal in the table in `src/server/access/Principal.ts`. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { newKey } from "../../../src/cli/ClusterKeyGenerator.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { type Caller, noCredentials } from "../../../src/server/access/Caller.ts"
import type { Operation } from "../../../src/server/access/RequiredPermissions.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import { ClusterKeys } from "../../../src/transport/keys/ClusterKeys.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { accountWith, change, operator, withKey } from "./Accounts.ts"

const live = Layer.provideMerge(Guard.layer, [MemoryNode.layer, serverDefaults])

const asked: ReadonlyArray<readonly [Operation, string?]> = [["Acquire", "jobs/a"], ["Acquire", "b"], ["makeKey"]]

const callers: ReadonlyArray<readonly [who: string, Caller, ...open: ReadonlyArray<boolean>]> = [
  ["presents the cluster key", operator, true, true, true],
  ["has a valid access key", withKey("worker"), true, false, false],
  ["has an expired access key", withKey("old"), false, false, false],
  ["has an unknown access key", withKey("other"), false, false, false],
  ["sends its access key in plaintext", { ...noCredentials, key: "worker" }, false, false, false]
]

const mayEach = (caller: Caller) =>
  Effect.map(Guard, ({ authorize }) => asked.map(([operation, name]) => authorize(caller, operation, name) === null))

const accounts = Effect.andThen(
  accountWith("worker", "acquire:jobs/*"),
  change({ _tag: "MakeKey", account: "old", may: ["admin"], hash: "old", endsAt: -1 })
)

describe("Caller permissions", () => {
  it.effect.each(callers)(
    "a caller that %s has the same permissions with authentication enabled or disabled",
    ([, caller, ...may]) =>
      Effect.gen(function*() {
        yield* accounts
        assert.deepStrictEqual(yield* mayEach(caller), may)
        yield* change({ _tag: "Close" })
        assert.deepStrictEqual(yield* mayEach(caller), may)
      }).pipe(Effect.provide(live))
  )

  it.effect("a caller without a key has all permissions but admin, or with authentication those of `anonymous`", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* mayEach(noCredentials), [true, true, false])
      yield* change({ _tag: "Close" })
      assert.deepStrictEqual(yield* mayEach(noCredentials), [false, false, false])
      yield* change({ _tag: "SetRights", account: "anonymous", may: ["acquire:jobs/*"] })
      assert.deepStrictEqual(yield* mayEach(noCredentials), [true, false, false])
    }).pipe(Effect.provide(live)))
})

describe("The guard's fast path", () => {
  const passes = Effect.map(Guard, ({ isExempt }) => [
    isExempt(noCredentials),
    isExempt(withKey("worker"))
  ])

  it.effect("the guard's fast path applies to callers without a key on a node without a cluster key", () =>
    Effect.gen(function*() {
      yield* accounts
      assert.deepStrictEqual(yield* passes, [true, false])
      assert.isNotNull((yield* Guard).authorize(noCredentials, "makeKey"))
      yield* change({ _tag: "Close" })
      assert.deepStrictEqual(yield* passes, [false, false])
    }).pipe(Effect.provide(live)))

  it.effect("the guard's fast path never applies on a node with a cluster key", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* passes, [false, false])
    }).pipe(Effect.provide(live), Effect.provideService(ClusterKeys, Effect.succeed([newKey([])]))))
})
