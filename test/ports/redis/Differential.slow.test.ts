/**
 * A short run of the differential test against one node. `npm run check -- redis` runs 10,000 sequences against three
 * nodes, and also compares rejections with an earlier release.
 *
 * A generator sends the same sequences to Holdfast and to the real server. Responses and the final state must be equal,
 * apart from explicit rejections and listed differences. Histories of four racing clients must be linearizable on both
 * servers.
 *
 * In the long run, half of the sequences are compared with Debian's Redis 7.0, and half with Redis 8.8, or with the
 * `redis-server` binary that `REDIS_8` names.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import * as RealNode from "../../cli/support/RealNode.ts"
import { has } from "../../support/Prerequisite.ts"
import { redisPrograms, RedisServer } from "../../support/servers/RedisServer.ts"
import { problemsOf, runConcurrently } from "../ConcurrentSequences.ts"
import { redisProtocol } from "./differential/Concurrent.ts"
import { runPipelines } from "./differential/Pipelines.ts"
import { runDifferential } from "./differential/Runner.ts"

describe.runIf(has(...redisPrograms))("Comparison with redis-server", () => {
  layer(Layer.merge(RedisServer.layer, RealNode.layer), { excludeTestServices: true })((it) => {
    it.effect(
      "generated commands get the same replies as from Redis, except for rejections and listed differences",
      () =>
        Effect.gen(function*() {
          const holdfast = [Number((yield* RealNode.RealNode).redis.split(":")[1])]
          const servers = { redis: (yield* RedisServer).port, holdfast }
          const report = yield* Effect.promise(() =>
            runDifferential(servers, { firstSeed: 1, sequences: 200, concurrency: 16 })
          )
          assert.strictEqual(report.failures.join("\n\n"), "")
          assert.isAbove(report.commands, 2_000)
        }),
      120_000
    )

    it.effect(
      "concurrent clients observe a linearizable history on both Holdfast and Redis",
      () =>
        Effect.gen(function*() {
          const holdfast = redisProtocol("holdfast", [Number((yield* RealNode.RealNode).redis.split(":")[1])])
          for (const protocol of [redisProtocol("redis", [(yield* RedisServer).port]), holdfast]) {
            const options = { seed: 1, sequences: 40, concurrency: 8 }
            assert.deepStrictEqual(problemsOf(yield* Effect.promise(() => runConcurrently(protocol, options))), [])
          }
        }),
      120_000
    )

    it.effect("concurrent pipelines have a serial order on both Holdfast and Redis", () =>
      Effect.gen(function*() {
        for (const port of [(yield* RedisServer).port, Number((yield* RealNode.RealNode).redis.split(":")[1])]) {
          const options = { seed: 1, sequences: 60, concurrency: 8 }
          assert.deepStrictEqual(yield* Effect.promise(() => runPipelines([port], options)), [])
        }
      }))
  })
})
