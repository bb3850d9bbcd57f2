/** The expiry of a key that was issued on a node with a skewed clock. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import { AccessAdmin } from "../../../src/server/access/AccessAdmin.ts"
import { Guard } from "../../../src/server/access/AuthorizationGuard.ts"
import { CurrentCaller, internalCaller } from "../../../src/server/access/Caller.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"

const hour = 3_600_000

/** A clock that is fixed at this time. */
const clockAt = (millis: number) =>
  Layer.effect(
    Clock.Clock,
    Effect.map(Clock.Clock, (clock): Clock.Clock => ({
      ...clock,
      currentTimeMillisUnsafe: () => millis,
      currentTimeMillis: Effect.succeed(millis)
    }))
  )

it.effect.each([30_000, 1_000 * 24 * hour, -5 * hour])(
  "A key gets the requested lifetime on a node whose clock is %d ms ahead",
  (ahead) =>
    Effect.gen(function*() {
      const start = 10 * hour
      const admin = yield* AccessAdmin
      const node = yield* RaftNode
      const made = yield* admin.makeKey({ account: "a", may: ["see"], expiresInMs: hour })
      const { keys } = node.access().account("a")!
      assert.strictEqual(keys.length, 1)
      assert.strictEqual(keys[0]!.endsAt, start + hour + (Math.abs(ahead) > 60_000 ? 0 : ahead))
      assert.strictEqual(made.endsAt, new Date(keys[0]!.endsAt!).toISOString())
      assert.strictEqual((yield* admin.makeKey({ account: "a" })).endsAt, null)
    }).pipe(
      Effect.provideService(CurrentCaller, internalCaller),
      Effect.provide(
        AccessAdmin.layer.pipe(
          Layer.provide(clockAt(10 * hour + ahead)),
          Layer.provideMerge(Guard.layer),
          Layer.provide(serverDefaults),
          Layer.provideMerge(MemoryNode.layer.pipe(Layer.provide(clockAt(10 * hour)))),
          Layer.provide(SecureRandom.layerWebCrypto)
        )
      )
    )
)
