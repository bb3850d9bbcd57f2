/** The script cache, and how scripts handle rejections. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { CpuBudget } from "../../../src/ports/redis/CpuBudget.ts"
import { ScriptCache } from "../../../src/ports/redis/Scripts.ts"
import { cluster, connect } from "./support/MemoryPort.ts"

describe("The script cache", () => {
  it.each([["count", 600, 10], ["size", 20, 16_000]])(
    "the script cache evicts the least recently used script when it exceeds its %s limit",
    (_, count, bytes) => {
      const cache = new ScriptCache()
      const load = (number: number) => cache.load(`return ${number}`.padEnd(bytes), new CpuBudget())
      const [used, unused] = [load(-1), load(-2)]
      for (let number = 0; number < count; number++) {
        load(number)
        cache.get(used)
      }
      assert.deepStrictEqual([cache.has(used), cache.has(unused)], [true, false])
    }
  )

  it("a flush makes the whole size limit available again", () => {
    const cache = new ScriptCache()
    const fill = () => Array.from({ length: 16 }, (_, at) => cache.load(`return ${at}`.padEnd(16_000), new CpuBudget()))
    fill()
    cache.flush()
    assert.isTrue(fill().every((sha) => cache.has(sha)))
  })

  it.effect("after redis.setresp(3), a missing key is nil instead of false, until the script ends", () =>
    Effect.gen(function*() {
      const { pipeline } = yield* connect()
      const typeOfMissing = "return type(redis.call('get', 'a'))"
      const replies = yield* pipeline(["EVAL", `redis.setresp(3) ${typeOfMissing}`, 0], ["EVAL", typeOfMissing, 0])
      assert.deepStrictEqual(replies, ["nil", "boolean"])
    }).pipe(Effect.provide(cluster)))

  it.effect("SCRIPT FLUSH empties the script cache", () =>
    Effect.gen(function*() {
      const { ask, pipeline } = yield* connect()
      const sha = String(yield* ask(["SCRIPT", "LOAD", "return 7"]))
      assert.deepStrictEqual(yield* pipeline(`EVALSHA ${sha} 0`, "SCRIPT FLUSH", `SCRIPT EXISTS ${sha}`), [7, "OK", [
        0
      ]])
    }).pipe(Effect.provide(cluster)))
})

describe("A script that calls an unsupported command", () => {
  it.effect("an unsupported command rolls back its script unless pcall catches it, and is reported once", () =>
    Effect.gen(function*() {
      const { ask, rejections } = yield* connect()
      const release = (call: string) => ["EVAL", `redis.call('del', 'a') redis.${call}('publish', 'c', 1) return 1`, 0]
      yield* ask("SETNX a v")
      assert.match(String(yield* ask(release("call"))), /^-ERR unknown command 'publish'/)
      assert.deepStrictEqual([yield* ask("GET a"), yield* ask(release("pcall")), yield* ask("GET a")], ["v", 1, null])
      assert.deepStrictEqual(rejections, ["EVAL unsupported", "EVAL unsupported"])
    }).pipe(Effect.provide(cluster)))
})
