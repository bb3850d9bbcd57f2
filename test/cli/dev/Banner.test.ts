/**
 * The banner of `holdfast dev`, and its hints for non-default ports.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { banner } from "../../../src/cli/dev/Banner.ts"
import { plan } from "../../../src/cli/dev/NodeArguments.ts"
import { plain } from "../../../src/cli/output/Style.ts"

const ports = { httpPort: 8081, raftPort: 9081, rpcPort: 7081, redisPort: null as number | null, etcdPort: null }
const defaults = { nodes: 3, ...ports, dataDir: ".holdfast", secure: false }

it.effect("the banner shows HOLDFAST_NODES and the Redis port only if they differ from the defaults", () =>
  Effect.gen(function*() {
    const printed = Effect.fnUntraced(function*(options: Partial<typeof defaults>) {
      const nodes = yield* plan({ ...defaults, ...options }, {})
      return banner(".holdfast", nodes.map((node) => ({ node, pid: 1 })), null, plain)
    })
    for (const nodes of [1, 3, 5]) assert.notMatch(yield* printed({ nodes }), /export|lock clients/)
    const forRedis = yield* printed({ nodes: 1, redisPort: 6379 })
    assert.include(forRedis, "\nRedis lock clients can connect to 127.0.0.1:6379.\n")
    const elsewhere = yield* printed({ rpcPort: 7091 })
    assert.include(elsewhere, "  export HOLDFAST_NODES='127.0.0.1:7091,127.0.0.1:7092,127.0.0.1:7093'\n")
  }))
