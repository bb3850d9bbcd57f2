/** Issuing a key for an account that has reached its limit of keys. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { TestClock } from "effect/testing"
import { AccessAdmin } from "../../../src/server/access/AccessAdmin.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { CurrentCaller, internalCaller } from "../../../src/server/access/Caller.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { makeLogs } from "../../transport/Logs.ts"

const day = 86_400_000

const layer = AccessAdmin.layer.pipe(
  Layer.provide(Guard.layer),
  Layer.provide([serverDefaults, MemoryNode.layer, SecureRandom.layerWebCrypto])
)

/** Creates an account with one key for each lifetime, in days. */
const setUp = Effect.fnUntraced(function*(...lifetimes: ReadonlyArray<number>) {
  const logs = makeLogs()
  const admin = yield* Effect.provide(AccessAdmin, yield* logs.keep(Layer.build(layer)))
  const issue = (days = 30, may = ["see"]) =>
    admin.makeKey({ account: "worker", may, ...days < Infinity && { expiresInMs: days * day } }).pipe(
      Effect.map(({ id }) => id),
      Effect.provideService(CurrentCaller, internalCaller)
    )
  const revoked = Effect.map(
    admin.accessLog,
    ({ acts }) => acts.flatMap((act) => act.does === "revoke" ? act.keys : [])
  )
  return { ids: yield* Effect.forEach(lifetimes, (days) => issue(days)), issue, logs, revoked }
})

it.effect("36 monthly rotations succeed, and each one from the ninth on revokes one key", () =>
  Effect.gen(function*() {
    const { ids, issue, revoked } = yield* setUp()
    for (let month = 0; month < 36; month++) {
      ids.push(yield* issue())
      expect(yield* revoked).toEqual(ids.slice(0, -8))
      yield* TestClock.adjust(30 * day)
    }
  }))

it.effect("a key is revoked only when it expired more than a day ago, and the revocation is audited", () =>
  Effect.gen(function*() {
    const { ids, issue, logs, revoked } = yield* setUp(Infinity, 9, 1, 9, 9, 9, 9, 9)
    yield* TestClock.adjust(2 * day)
    expect([yield* Effect.flip(issue()), yield* revoked]).toMatchObject([{ reason: "too-many-keys" }, []])
    yield* TestClock.adjust(1)
    yield* issue()
    expect(yield* revoked).toEqual([ids[2]])
    expect(logs.lines.filter(({ message }) => message === "Audit")).toMatchObject([
      { annotations: { does: "revoke", outcome: "done", to: { account: "worker", id: ids[2], expired: true } } }
    ])
  }))

it.effect("concurrent requests revoke one key each, in the order of expiry, and an invalid request revokes none", () =>
  Effect.gen(function*() {
    const { ids, issue, revoked } = yield* setUp(8, 7, 6, 5, 4, 3, 2, 1)
    yield* TestClock.adjust(30 * day)
    expect([yield* Effect.flip(issue(30, ["admin"])), yield* revoked]).toMatchObject([{ reason: "other-rights" }, []])
    yield* Effect.all([issue(), issue(), issue()], { concurrency: "unbounded" })
    expect(yield* revoked).toEqual(ids.slice(5).toReversed())
  }))
