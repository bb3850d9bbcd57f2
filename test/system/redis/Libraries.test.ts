/** Unmodified Redis lock libraries on a real cluster: their results, their failover, and TLS. */
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { startWithAllPorts } from "../../support/DevCluster.ts"
import { request } from "../../support/Http.ts"
import { has } from "../../support/Prerequisite.ts"
import { finish, runIn, start, untilPrints } from "../../support/Process.ts"
import { redisPrograms, startRedis } from "../../support/servers/RedisServer.ts"
import { secureNode, threeNodes } from "../Clusters.ts"
import { toolchains } from "../Toolchains.ts"
import { assertBatched, record } from "./Batching.ts"
import { Libraries } from "./Libraries.ts"
import { send } from "./send.ts"

/** Only `holdfast dev` can cut links and flush databases. */
const devCluster = Effect.map(startWithAllPorts(), (nodes) => ({
  nodes,
  ports: nodes.map(({ redis }) => Number(redis!.split(":")[1])),
  post: Effect.fnUntraced(function*(path: string, content: object) {
    const { body, status } = yield* request("POST", `http://${nodes[0]!.http}${path}`, content)
    assert.isBelow(status, 300, JSON.stringify(body))
    return body
  })
}))

const assertHoldersSurvive = Effect.fnUntraced(
  function*<E>(ports: ReadonlyArray<number>, fault: Effect.Effect<unknown, E>) {
    const { directory, holders } = yield* Libraries
    const options = { cwd: directory, timeoutMillis: 180_000 }
    const running = yield* Effect.forEach(holders, (command) => start([...command, ...ports.map(String)], options))
    for (const holder of running) yield* untilPrints(holder, /ready/, options.timeoutMillis)
    yield* fault
    const results = yield* Effect.forEach(running, (holder) => finish(holder, "\n"), { concurrency: "unbounded" })
    for (const { code, stderr, stdout } of results) assert.strictEqual(code, 0, stdout + stderr)
  }
)

const pythonOverTls = `
import os, sys, redis
tls = dict(password=os.environ["KEY"], ssl=True, ssl_ca_certs="certificate.pem", ssl_check_hostname=True)
assert redis.Redis("127.0.0.1", sys.argv[1], **tls).lock("jobs/python", timeout=60).acquire()
sentinel = redis.Sentinel([("127.0.0.1", sys.argv[1])], sentinel_kwargs=tls, **tls)
assert sentinel.master_for("mymaster").lock("jobs/sentinel", timeout=60).acquire()`

describe.runIf(has(...redisPrograms, ...toolchains, "python3"))("Redis libraries", () => {
  layer(Libraries.layer, { excludeTestServices: true })((it) => {
    it.effect("clients: each library gets the same results as from Redis, and its commands share commits", () =>
      Effect.gen(function*() {
        const { directory, stories } = yield* Libraries
        const [redis, { redisPorts }] = [yield* startRedis(), yield* threeNodes("current")]
        const recorded = yield* record(redis.port)
        for (const [language, command] of Object.entries(stories)) {
          const resultsAt = (port: number) =>
            Effect.map(runIn(directory)(...command, `${port}`), (text) => JSON.parse(text))
          const expected = yield* resultsAt(redis.port)
          assert.isNotEmpty(expected, language)
          assert.deepStrictEqual(yield* resultsAt(redisPorts[1]!), expected, language)
        }
        assert.isAbove(yield* assertBatched(yield* recorded), 80)
      }))

    it.effect("failover: sentinel and cluster modes keep their locks when their node is partitioned", () =>
      Effect.gen(function*() {
        const { nodes: [first, ...others], ports, post } = yield* devCluster
        const links = others.map(({ nodeId }) => ({ a: first!.nodeId, b: nodeId, cut: true }))
        yield* assertHoldersSurvive(ports, Effect.forEach(links, (link) => post("/dev/links", link)))
      }))

    it.effect("failover: sentinel and cluster modes keep their locks when their node is killed", () =>
      Effect.gen(function*() {
        const { nodes: [first], ports } = yield* devCluster
        yield* assertHoldersSurvive(ports, Effect.sync(() => process.kill(first!.pid!, "SIGKILL")))
      }))

    it.effect("tls: redis-cli, ioredis, node-redis and redis-py acquire locks with an access key", () =>
      Effect.gen(function*() {
        const { directory, python } = yield* Libraries
        const { key, redisPorts: [port] } = yield* secureNode(join(directory, "certificate.pem"))
        const run = runIn(directory, { KEY: key, REDISCLI_AUTH: key })
        const redisCli = ["redis-cli", "--tls", "--cacert", "certificate.pem", "-p", `${port}`]
        assert.strictEqual(yield* run(...redisCli, "SET", "jobs/cli", "v", "NX", "EX", "60"), "OK\n")
        yield* run(process.execPath, "tls.js", `${port}`)
        yield* run(python, "-c", pythonOverTls, `${port}`)
      }))
  })
})

it.live("FLUSHDB and FLUSHALL release only the Redis locks of their databases, and tokens rise after a flush", () =>
  Effect.gen(function*() {
    const { ports: [first = 0, second = 0], post } = yield* devCluster
    const { token } = yield* post("/v1/locks/native/acquire", { ttlMs: 600_000 })
    const acquire = [["SET", "flushed", "v", "NX"], ["GET", "holdfast:token:flushed"]]
    const [, before] = yield* send(first, ...acquire, ["SELECT", "1"], ["SET", "kept", "v", "NX"])
    const read = ["MGET", "flushed", "native", "db1:kept"]
    const replies = yield* send(second, ["FLUSHDB"], read, ["FLUSHALL"], read)
    const held = `$=holdfast:${token}`
    assert.deepStrictEqual(replies, ["+OK", ["$-1", held, "$=v"], "+OK", ["$-1", held, "$-1"]])
    const [, after] = yield* send(first, ...acquire)
    assert.isAbove(Number(after!.slice(2)), Number(before!.slice(2)))
  }))
