/**
 * Generated command sequences against three nodes and a real Redis: the one on the PATH, and the Redis 8 that `REDIS_8`
 * names. A command that the previous release answered correctly must not be rejected.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { problemsOf, runConcurrently, summaryOf } from "../../ports/ConcurrentSequences.ts"
import { redisProtocol } from "../../ports/redis/differential/Concurrent.ts"
import { runPipelines } from "../../ports/redis/differential/Pipelines.ts"
import { runDifferential, type Servers } from "../../ports/redis/differential/Runner.ts"
import { has } from "../../support/Prerequisite.ts"
import { previousRelease } from "../../support/Release.ts"
import { redisPrograms, startRedis } from "../../support/servers/RedisServer.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { until } from "../../support/Until.ts"
import { oneNode, threeNodes } from "../Clusters.ts"
import * as Options from "../Options.ts"
import { send } from "./send.ts"

const [sequences, seed] = [Options.integer("sequences", 10_000), Options.integer("seed", 1)]

/** The number of concurrent sequences, and of those in a mixed cluster. */
const shortRun = Math.ceil(sequences / 10)

/** The integration tests already compare a sample with the Redis on the PATH. */
const versions = Object.entries({ Redis: "redis-server", "Redis 8": process.env["REDIS_8"] ?? "redis-server-8" })
  .slice(Options.isShort ? 1 : 0)

const assertMatches = (servers: Servers, firstSeed: number, sequences: number) =>
  Effect.promise(async () => {
    const { commands, counts, failures } = await runDifferential(servers, { firstSeed, sequences, concurrency: 96 })
    const notes = [...counts].toSorted().map(([note, count]) => `${String(count).padStart(9)} ${note}`)
    console.log([`${sequences} sequences from seed ${firstSeed} with ${commands} commands`, ...notes].join("\n"))
    assert.deepStrictEqual(failures, [])
  })

const assertLinearizable = (...server: Parameters<typeof redisProtocol>) =>
  Effect.promise(async () => {
    const options = { seed, sequences: shortRun, concurrency: 16 }
    const result = await runConcurrently(redisProtocol(...server), options)
    console.log(summaryOf(result))
    assert.deepStrictEqual(problemsOf(result), [])
    assert.deepStrictEqual(await runPipelines(server[1], options), [])
  })

const previousPort = Effect.map(oneNode("previous"), ({ redisPorts }) => redisPorts[0]!)

describe("differential", () => {
  const share = Math.ceil(sequences / versions.length)
  const linearizable = "concurrent sequences are linearizable, and pipelines have a serial order"

  for (const [at, [name, program]] of versions.entries()) {
    it.live.runIf(has(program, "redis-cli", previousRelease))(
      `generated sequences match ${name}`,
      () =>
        Effect.gen(function*() {
          const servers = [startRedis({ program }), threeNodes("current"), previousPort] as const
          const [{ port }, { redisPorts }, released] = yield* Effect.all(servers, { concurrency: "unbounded" })
          yield* assertMatches({ redis: port, holdfast: redisPorts, released }, seed + at * share, share)
        })
    )

    it.live.runIf(has(program, "redis-cli"))(
      `on ${name}, ${linearizable}`,
      () => Effect.flatMap(startRedis({ program }), ({ port }) => assertLinearizable("redis", [port]))
    )
  }

  it.live(`on Holdfast, ${linearizable}`, () =>
    Effect.flatMap(threeNodes("current"), ({ redisPorts }) => assertLinearizable("holdfast", redisPorts)))
})

/** A transfer fails while its target is catching up. */
const makeLeader = ({ nodeId, request, status }: TestNode) =>
  until(
    `${nodeId} is the leader`,
    Effect.gen(function*() {
      if ((yield* status).state === "LEADER") return true
      yield* request("POST", "/cluster/leader/transfer", { to: nodeId })
      return yield* Effect.as(Effect.sleep("1 second"), null)
    }),
    120_000
  )

it.live.runIf(has(...redisPrograms, previousRelease))(
  "upgrade: a mixed cluster matches Redis with an old and a new leader, and a lock survives with its token",
  () =>
    Effect.gen(function*() {
      const servers = [startRedis(), threeNodes("previous"), previousPort] as const
      const [{ port }, { nodes, redisPorts }, released] = yield* Effect.all(servers, { concurrency: "unbounded" })
      const [old = 0, ...upgraded] = redisPorts
      const read = ["MGET", "survivor", "holdfast:token:survivor"]
      const [, grant] = yield* send(old, ["SET", "survivor", "v", "NX", "EX", "3600"], read)
      for (const node of nodes.slice(1)) yield* node.restartWith("current")
      for (const at of [0, 1]) {
        yield* makeLeader(nodes[at]!)
        yield* assertMatches({ redis: port, holdfast: upgraded, released }, seed + at * shortRun, shortRun)
      }
      assert.deepStrictEqual(yield* send(upgraded[0]!, ["SET", "survivor", "w", "XX", "KEEPTTL"]), ["+OK"])
      yield* nodes[0]!.restartWith("current")
      assert.deepStrictEqual(yield* send(old, read), [["$=w", grant![1]!]])
      // The restarted node may not have connected to every member yet.
      const change = send(old, ["SET", "survivor", "x", "XX", "KEEPTTL"])
      yield* until("the value changes", Effect.map(change, ([reply]) => reply === "+OK" || null))
      assert.deepStrictEqual(yield* send(old, read, ["GETDEL", "survivor"]), [["$=x", grant![1]!], "$=x"])
    })
)
