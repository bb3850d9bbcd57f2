/**
 * What `holdfast dev` says when its nodes serve: also how commands find them, where they do not look by themselves.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { banner } from "../../../src/cli/dev/Banner.ts"
import { plan } from "../../../src/cli/dev/ClusterPlan.ts"
import { plain } from "../../../src/cli/output/Style.ts"

const ports = { httpPort: 8081, raftPort: 9081, rpcPort: 7081, redisPort: null as number | null, etcdPort: null }
const defaults = { nodes: 3, ...ports, dataDir: ".holdfast", secure: false }

it.effect("A cluster on this machine names its nodes for commands that would not find them", () =>
  Effect.gen(function*() {
    const said = Effect.fnUntraced(function*(options: Partial<typeof defaults>) {
      const nodes = yield* plan({ ...defaults, ...options }, {})
      return banner(".holdfast", nodes.map((node) => ({ node, pid: 1 })), null, plain)
    })
    for (const nodes of [1, 3, 5]) assert.notMatch(yield* said({ nodes }), /export|Lock clients/)
    const forRedis = yield* said({ nodes: 1, redisPort: 6379 })
    assert.include(forRedis, "\nLock clients of Redis find it at 127.0.0.1:6379.\n")
    const elsewhere = yield* said({ rpcPort: 7091 })
    assert.include(elsewhere, "  export HOLDFAST_NODES='127.0.0.1:7091,127.0.0.1:7092,127.0.0.1:7093'\n")
  }))
