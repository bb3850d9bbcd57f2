/**
 * Runs redis-py against a node and a real Redis. `npm run check -- redis` does the same with the npm clients.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { join } from "node:path"
import * as RealNode from "../../cli/support/RealNode.ts"
import { has, succeeds } from "../../support/Prerequisite.ts"
import { runProgram } from "../../support/Process.ts"
import { redisPrograms, RedisServer } from "../../support/servers/RedisServer.ts"

/** Debian's package is installed only for Debian's Python. */
const python = "/usr/bin/python3"

const story = join(import.meta.dirname, "../../system/redis/story.py")

describe.runIf(has(...redisPrograms, succeeds(python, "-c", "import redis")))(
  "redis-py (needs redis-server and python3-redis)",
  () => {
    layer(Layer.merge(RedisServer.layer, RealNode.layer), { excludeTestServices: true })((it) => {
      it.effect("redis-py locks give the same results on Holdfast as on Redis", () =>
        Effect.gen(function*() {
          const ports = [(yield* RedisServer).port, (yield* RealNode.RealNode).redis.split(":")[1]]
          const [real, ours] = yield* Effect.forEach(ports, (port) => runProgram(python, [story, `${port}`]), {
            concurrency: "unbounded"
          })
          assert.strictEqual(ours!.stderr, "")
          assert.deepStrictEqual(JSON.parse(ours!.stdout), JSON.parse(real!.stdout))
        }))
    })
  }
)
