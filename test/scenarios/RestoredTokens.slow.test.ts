/**
 * The tokens of a restored cluster have 16 digits. Every interface of a real node must deliver and accept them exactly.
 */
import { assert, layer } from "@effect/vitest"
import { Effect, Fiber, Layer } from "effect"
import { join } from "node:path"
import { makeFence, parseLockToken, StaleToken, withFence } from "../../src/fencing.ts"
import { createClient } from "../../src/promise.ts"
import { writeBackup } from "../cli/support/BackupFile.ts"
import * as RealNode from "../cli/support/RealNode.ts"
import { holdfast } from "../cli/support/running.ts"
import { mutexClient } from "../ports/etcd/support/Mutex.ts"
import * as RawRedis from "../ports/redis/support/RawRedis.ts"
import * as Browser from "../support/Browser.ts"
import { has } from "../support/Prerequisite.ts"
import { tempDir } from "../support/TempDir.ts"
import { untilResult } from "../support/Until.ts"

const restoredNode = Effect.gen(function*() {
  const path = yield* tempDir
  const [file, dataDir] = [join(path, "backup"), join(path, "data")]
  writeBackup(file)
  const flags = ["--node-id=solo", "--raft=127.0.0.1:1", `--data-dir=${dataDir}`, "--grant-now"]
  yield* holdfast("snapshot", "restore", file, ...flags)
  return yield* RealNode.start(dataDir)
})

const cli = Effect.fnUntraced(function*(...args: ReadonlyArray<string>) {
  const { code, stderr, stdout } = yield* holdfast(...args, `--nodes=${(yield* RealNode.RealNode).rpc}`)
  assert.strictEqual(code, 0, stderr)
  return stdout
})

/** The holder's token, as the command line prints it. */
const tokenOf = (lock: string) => Effect.map(cli("explain", lock), (text) => /\b\d{16}\b/.exec(text)?.[0] ?? text)

const options = { excludeTestServices: true, timeout: 60_000 }

layer(Layer.effect(RealNode.RealNode, restoredNode), options)("The tokens of a restored cluster", (it) => {
  it.effect.each(["rpc", "WebSocket", "HTTP"])(
    "the client receives, checks and releases them over %s, and a fence tells consecutive ones apart",
    (transport) =>
      Effect.flatMap(RealNode.RealNode, ({ http, rpc }) =>
        Effect.promise(async () => {
          const nodes = [transport === "rpc" ? rpc : `http://${http}`]
          await using client = await createClient({ nodes, ...transport === "HTTP" && { streaming: false } })
          const first = await client.withLock(transport, async ({ token }) => token)
          assert.isAbove(first, 1e15)
          await client.withLock(transport, async ({ token }) => {
            assert.strictEqual(token, first + 1)
            assert.isTrue(await client.check(transport, token))
            assert.isFalse(await client.check(transport, first))
            const fence = makeFence()
            const write = (header: string) => withFence(fence, transport, parseLockToken(header)!, () => {})
            await write(`${token}`)
            assert.instanceOf(await write(`${first}`).catch((error: unknown) => error), StaleToken)
          })
        }))
  )

  it.effect("the Redis port returns every digit, also from a script that converts the token to a number", () =>
    Effect.gen(function*() {
      const { ask } = yield* RawRedis.open({ port: Number((yield* RealNode.RealNode).redis.split(":")[1]) })
      const get = "redis.call('GET', 'holdfast:token:' .. KEYS[1])"
      const returning = (result: string) => ask("EVAL", `return ${result}`, 1, "redis")
      const acquired = yield* returning(`redis.call('SET', KEYS[1], 'me', 'NX', 'PX', 60000) and ${get}`)
      const token = yield* tokenOf("redis")
      assert.strictEqual(acquired, token)
      assert.deepStrictEqual(yield* ask("MGET", "redis", "holdfast:token:redis"), ["me", token])
      assert.strictEqual(yield* returning(`tonumber(${get})`), Number(token))
      assert.strictEqual(yield* returning(`string.format('%d', ${get})`), token)
      assert.strictEqual(yield* ask("DEL", "redis"), 1)
    }))

  it.effect.runIf(has(Browser.program))(
    "the dashboard shows every digit, and force-releases that grant",
    () =>
      Effect.gen(function*() {
        yield* cli("acquire", "shown", "--ttl=5m")
        const token = yield* tokenOf("shown")
        const { page } = yield* Browser.open(`http://${(yield* RealNode.RealNode).http}/#/locks/shown`)
        yield* Browser.waitForText(page, "#holders td", new RegExp(`^${token}$`))
        yield* Effect.promise(() => page.getByRole("button", { name: new RegExp(`token ${token}$`) }).click())
        yield* Effect.promise(() => page.getByRole("button", { name: "Force-release", exact: true }).click())
        yield* Browser.waitForText(page, ".outcome", /was asked to release shown/)
      })
  )

  it.effect("the etcd port uses them as revisions, and passes a lock to its waiter", () =>
    Effect.gen(function*() {
      const { etcd } = yield* RealNode.RealNode
      const [holder, waiter] = [yield* mutexClient(etcd), yield* mutexClient(etcd)]
      const revision = yield* holder.enqueue("etcd")
      assert.strictEqual(`${revision}`, yield* tokenOf("etcd"))
      const locking = yield* Effect.forkChild(waiter.lock("etcd"))
      const last = Effect.map(holder.ahead("etcd", 2n ** 53n), ({ answer }) => answer!.kvs[0]!.createRevision)
      const queued = yield* untilResult(last, (created) => created > revision)
      assert.strictEqual((yield* waiter.ahead("etcd", queued)).answer!.kvs[0]!.createRevision, revision)
      assert.isEmpty((yield* holder.ahead("etcd", revision)).answer!.kvs)
      yield* holder.unlock("etcd")
      const { answer } = yield* Fiber.join(locking)
      assert.strictEqual(`${answer!.header!.revision}`, yield* tokenOf("etcd"))
    }))
})
