/**
 * The Redis port when authentication is required, and at its connection limit.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { defaults, Limits } from "../../../src/api/Limits.ts"
import type { NodeStatus } from "../../../src/node/NodeStatus.ts"
import * as RedisPort from "../../../src/ports/redis/RedisPort.ts"
import { LocalNode } from "../../../src/server/LocalNodeState.ts"
import * as ClusterLocks from "../../../src/server/locks/ClusterLocks.ts"
import * as MemoryNode from "../../../src/testing/MemoryNode.ts"
import * as FakeGuard from "../../server/access/FakeGuard.ts"
import { SecuredNode } from "../../server/access/SecuredNode.ts"
import { freePorts } from "../../support/FreePorts.ts"
import { serverDefaults } from "../../support/ServerDefaults.ts"
import { until } from "../../support/Until.ts"
import { open } from "./support/RawRedis.ts"

layer(SecuredNode.layer, { excludeTestServices: true, timeout: 60_000 })("Redis authentication", (it) => {
  it.effect("the Redis port requires an access key as the password, with or without TLS", () =>
    Effect.gen(function*() {
      const { at, keys } = yield* SecuredNode
      const port = Number(at.redis.split(":")[1])
      const key = keys.get("acquire:jobs/a") ?? ""
      for (const isEncrypted of [false, true]) {
        const { ask } = yield* open({ host: "127.0.0.1", port, isEncrypted })
        assert.match(String(yield* ask("PING")), /^-NOAUTH .* Holdfast access key/)
        assert.match(String(yield* ask("AUTH", "hunter2")), /^-WRONGPASS The password must be a Holdfast access key/)
        assert.match(String(yield* ask("HELLO", 3)), /^-NOAUTH/)
        assert.include(yield* ask("HELLO", 3, "AUTH", "default", key), { proto: 3 })
        assert.match(String(yield* ask("SET", "jobs/b", "v", "NX", "PX", 5_000)), /^-NOPERM .*acquire:jobs\/b/)
        // A native client of another account holds this lock.
        assert.match(String(yield* ask("GET", "jobs/a")), /^holdfast:\d+$/)
        assert.strictEqual(yield* ask("RESET"), "RESET")
        assert.match(String(yield* ask("GET", "jobs/a")), /^-NOAUTH/)
      }
    }))
})

/** The port reads the node's status, which an in-memory node does not have. */
const status = Effect.succeed(
  { nodeId: "n1", leaderlessMillis: 0, upMillis: 0, stalled: null, tooSlow: null } as NodeStatus
)
const withStatus = Layer.effect(LocalNode, Effect.map(LocalNode, (node) => ({ ...node, status })))

const full = Effect.fnUntraced(function*(port: number) {
  const served = RedisPort.layer({ host: "127.0.0.1", port, connectionsMax: 4 }).pipe(
    Layer.provide([ClusterLocks.layer, Layer.provide(withStatus, LocalNode.layer)]),
    Layer.provide([FakeGuard.layer(), Layer.succeed(Limits, defaults)]),
    Layer.provide(MemoryNode.layer),
    Layer.provide([SecureRandom.layerWebCrypto, serverDefaults])
  )
  yield* Layer.build(served)
})

describe("The connection limit", () => {
  it.live("at the connection limit, the Redis port closes new connections and serves existing ones", () =>
    Effect.gen(function*() {
      const [port = 0] = yield* freePorts(1)
      yield* full(port)
      const clients = yield* Effect.forEach([1, 2, 3, 4], () => open({ host: "127.0.0.1", port }))
      for (const { ask } of clients) assert.strictEqual(yield* ask("PING"), "PONG")
      const late = yield* open({ host: "127.0.0.1", port })
      assert.strictEqual(yield* late.ask("PING"), null)
      clients[0]!.close()
      const hasCapacity = Effect.scoped(Effect.flatMap(open({ host: "127.0.0.1", port }), ({ ask }) => ask("PING")))
      assert.strictEqual(yield* until("a connection slot is free", hasCapacity), "PONG")
      assert.strictEqual(yield* clients[1]!.ask("SET", "a", "v", "NX", "PX", 5_000), "OK")
    }))
})
