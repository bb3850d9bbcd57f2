/**
 * The Redis port of a real node, and how its locks relate to those of other clients.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import * as RealNode from "../../cli/support/RealNode.ts"
import { open } from "./support/RawRedis.ts"

const portOf = (address: string): number => Number(address.split(":")[1])

const connect = Effect.flatMap(RealNode.RealNode, ({ redis }) => open({ port: portOf(redis), host: "127.0.0.1" }))

/** Sends an HTTP request to the node. */
const request = Effect.fnUntraced(function*(method: string, path: string, body?: object) {
  const { http } = yield* RealNode.RealNode
  const headers = { "content-type": "application/json" }
  const send = () => fetch(`http://${http}${path}`, { method, headers, ...body && { body: JSON.stringify(body) } })
  const text = yield* Effect.promise(() => send().then((response) => response.text()))
  return text.startsWith("{") ? JSON.parse(text) : text
})

type SlotRanges = readonly [readonly [from: number, to: number, node: readonly [host: string, port: number]]]

layer(RealNode.layer, { excludeTestServices: true })("The Redis port", (it) => {
  it.effect("a Redis lock is labeled with the client's name, library and address", () =>
    Effect.gen(function*() {
      const { ask } = yield* connect
      assert.strictEqual(yield* ask("SET", "label/1", "v", "NX", "PX", 9_000), "OK")
      yield* ask("CLIENT", "SETINFO", "LIB-NAME", "ioredis")
      yield* ask("CLIENT", "SETINFO", "LIB-VER", "5.11.1")
      yield* ask("CLIENT", "SETNAME", "billing")
      assert.strictEqual(yield* ask("SET", "label/2", "v", "NX", "PX", 9_000), "OK")
      const { locks } = yield* request("GET", "/v1/locks?prefix=label/")
      assert.deepStrictEqual(
        locks.map(({ holders: [holder] }: { holders: ReadonlyArray<{ label: string }> }) => holder?.label),
        ["a Redis client at 127.0.0.1", "billing, ioredis 5.11.1 at 127.0.0.1"]
      )
    }))

  it.effect("the Redis port accepts any password while authentication is disabled", () =>
    Effect.gen(function*() {
      const { ask } = yield* connect
      assert.strictEqual(yield* ask("AUTH", "secret"), "OK")
      assert.include(yield* ask("HELLO", 3, "AUTH", "default", "secret"), { proto: 3 })
      assert.strictEqual(yield* ask("SET", "password", "v", "NX", "PX", 9_000), "OK")
    }))

  it.effect("the HTTP API shows a Redis lock without a TTL as never expiring, and can force-release it", () =>
    Effect.gen(function*() {
      const { ask } = yield* connect
      assert.strictEqual(yield* ask("SETNX", "endless", "v"), 1)
      const { holders: [holder] } = yield* request("GET", "/v1/locks/endless")
      assert.deepInclude(holder, { expires: "never", value: "v" })
      yield* request("POST", "/v1/locks/endless/free", { withinMs: 0 })
      assert.strictEqual(yield* ask("GET", "endless"), null)
    }))

  it.effect("Redis and HTTP clients share the same locks and fencing token sequence", () =>
    Effect.gen(function*() {
      const { ask } = yield* connect
      const acquire = { ttlMs: 9_000, waitMs: 0 }
      const { session, token } = yield* request("POST", "/v1/locks/shared/acquire", acquire)
      assert.strictEqual(yield* ask("SET", "shared", "v", "NX", "PX", 9_000), null)
      assert.strictEqual(yield* ask("GET", "shared"), `holdfast:${token}`)
      assert.strictEqual(yield* ask("GET", "holdfast:token:shared"), `${token}`)
      assert.match(String(yield* ask("DEL", "shared")), /^-ERR "shared" is held by a client of another kind/)
      yield* request("POST", "/v1/locks/shared/release", { session, token })
      assert.strictEqual(yield* ask("SET", "shared", "v", "NX", "PX", 9_000), "OK")
      assert.isAbove(Number(yield* ask("GET", "holdfast:token:shared")), token)
      assert.strictEqual((yield* request("POST", "/v1/locks/shared/acquire", acquire)).title, "The lock is held")
    }))

  it.effect("the Redis port rejects unsupported commands and exceeded limits, and counts the rejections", () =>
    Effect.gen(function*() {
      const { ask } = yield* connect
      const rejected = [
        ["INCR", "n"],
        ["incr", "n"],
        ["HSET", "h", "f", "1"],
        ["EVAL", "return redis.call('INCR', 'n')", 0]
      ]
      for (const command of rejected) {
        assert.match(
          String(yield* ask(...command)),
          /^-ERR unknown command '\w+': Holdfast stores locks, not data/
        )
      }
      assert.match(
        String(yield* ask("SET", "page", "<html>")),
        /not data\. To acquire a lock: SET NAME VALUE NX PX 30000$/
      )
      assert.match(String(yield* ask("KEYS", "*")), /^-ERR unknown command 'KEYS'.* To list locks: holdfast locks$/)
      assert.match(String(yield* ask("SET", "long", "v", "NX", "PX", 99_999_999_999)), /^-REJECTED .* at most 86400 s/)
      assert.match(
        String(yield* ask("SET", "long", "v".repeat(5_000), "NX", "PX", 9_000)),
        /^-REJECTED .* valueBytesMax/
      )
      assert.match(String(yield* ask("SET", "v".repeat(600), "v", "NX", "PX", 9_000)), /^-REJECTED .* nameBytesMax/)
      assert.match(String(yield* ask("GET", "\xac\xed")), /^-REJECTED .* UTF-8.* StringRedisSerializer/)
      assert.match(String(yield* ask("FLUSHDB")), /^-ERR unknown command .* only under holdfast dev/)
      assert.match(String(yield* ask("SET", "k", "v".repeat(100_000))), /^-REJECTED The command is too long/)
      assert.strictEqual(yield* ask("PING"), "PONG")
      const metrics = yield* request("GET", "/metrics")
      assert.include(metrics, `holdfast_redis_refusals_total{command="INCR"} 3`)
      assert.include(metrics, `holdfast_redis_refusals_total{command="SET"} 4`)
    }))

  it.effect("the Redis port closes the connection after an HTTP request or a protocol error", () =>
    Effect.gen(function*() {
      const page = yield* connect
      page.write("POST / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\nSET k v NX\r\n")
      assert.strictEqual(yield* page.next, null)
      const other = yield* connect
      other.write("*1\r\nnonsense\r\n")
      assert.match(String(yield* other.next), /^-ERR Protocol error/)
      assert.strictEqual(yield* other.next, null)
    }))

  it.effect("EXEC aborts if a watched lock was acquired and released after WATCH", () =>
    Effect.gen(function*() {
      const [client, other] = [yield* connect, yield* connect]
      yield* client.ask("WATCH", "watched")
      yield* other.askAll([["SETNX", "watched", "v"], ["DEL", "watched"]])
      assert.deepStrictEqual(yield* client.askAll([["MULTI"], ["SETNX", "watched", "w"], ["EXEC"]]), [
        "OK",
        "QUEUED",
        null
      ])
    }))

  it.effect("one pipeline can acquire 100 locks", () =>
    Effect.gen(function*() {
      const { askAll } = yield* connect
      const commands = Array.from({ length: 100 }, (_, at) => ["SET", `many/${at}`, "v", "NX", "PX", 9_000])
      assert.deepStrictEqual(yield* askAll(commands), commands.map(() => "OK"))
    }))

  it.effect("pipelined commands are answered in order, and the next command ends a waiting SET NX", () =>
    Effect.gen(function*() {
      const [holder, other] = [yield* connect, yield* connect]
      yield* holder.ask("SET", "order", "v", "NX", "PX", 9_000)
      const take = ["SET", "order", "w", "NX", "PX", 9_000]
      assert.deepStrictEqual(yield* other.askAll([take, ["PING"], take, ["ECHO", "x"]]), [null, "PONG", null, "x"])
      const { queueLength } = yield* request("GET", "/v1/locks/order")
      assert.strictEqual(queueLength, 0)
    }))

  it.effect("a node presents itself to sentinel and cluster clients as the master of all slots", () =>
    Effect.gen(function*() {
      const { ask } = yield* connect
      const port = portOf((yield* RealNode.RealNode).redis)
      const [[from, to, [host, at]]] = yield* ask("CLUSTER", "SLOTS") as Effect.Effect<SlotRanges>
      assert.deepStrictEqual([from, to, host, at], [0, 16_383, "127.0.0.1", port])
      assert.deepStrictEqual(yield* ask("SENTINEL", "get-master-addr-by-name", "any"), ["127.0.0.1", `${port}`])
      // In cluster mode, redis-py sends SET only if it finds this row.
      const set = ["set", -3, ["write", "fast"], 1, 1, 1, [], [], [], []]
      assert.deepStrictEqual(yield* ask("COMMAND", "INFO", "SET", "INCR"), [set, null])
    }))

  it.effect.each(
    [
      ["", "", 1],
      ["redis-py", "5.0.4", 1],
      ["billing", "5.0.1", 1],
      ["billing", "nightly", 1],
      ["redis-py", "5.1.0", 0],
      ["billing", "8.1.0", 0],
      ["jedis", "5.0.2", 0],
      ["SE.Redis", "2.8.0", 0]
    ] as const
  )(
    "INFO gives the library '%s' of version '%s' standalone mode and cluster_enabled:%i",
    ([name, version, flag]) =>
      Effect.gen(function*() {
        const { ask } = yield* connect
        yield* ask("CLIENT", "SETINFO", "LIB-NAME", name)
        yield* ask("CLIENT", "SETINFO", "LIB-VER", version)
        const modes = String(yield* ask("INFO")).match(/^(redis_mode|cluster_enabled):\w+/gm)
        assert.strictEqual(modes?.join(), `redis_mode:standalone,cluster_enabled:${flag}`)
      })
  )

  it.effect("the Redis port accepts subscriptions only to sentinel channels", () =>
    Effect.gen(function*() {
      const { ask, next } = yield* connect
      assert.deepStrictEqual(yield* ask("PSUBSCRIBE", "switch-master", "[-+]sdown"), ["psubscribe", "switch-master", 1])
      assert.deepStrictEqual(yield* next, ["psubscribe", "[-+]sdown", 2])
      yield* ask("RESET")
      yield* ask("HELLO", 3)
      assert.deepStrictEqual(yield* ask("SUBSCRIBE", "+switch-master"), ["subscribe", "+switch-master", 1])
      assert.match(String(yield* ask("SUBSCRIBE", "+slave", "released")), /^-ERR unknown command 'SUBSCRIBE'/)
      assert.match(String(yield* ask("SUBSCRIBE")), /^-ERR wrong number of arguments/)
    }))

  it.effect("HELLO switches a connection between RESP2 and RESP3, and rejects other versions", () =>
    Effect.gen(function*() {
      const { ask } = yield* connect
      assert.include(yield* ask("HELLO", 3, "SETNAME", "x"), { proto: 3, role: "master" })
      assert.strictEqual(yield* ask("GET", "nothing"), null)
      assert.strictEqual(yield* ask("CLIENT", "GETNAME"), "x")
      assert.match(String(yield* ask("HELLO", 4)), /^-NOPROTO/)
      assert.strictEqual((yield* ask("HELLO", 2) as Effect.Effect<ReadonlyArray<unknown>>)[0], "server")
      assert.strictEqual(yield* ask("QUIT"), "OK")
    }))
})
