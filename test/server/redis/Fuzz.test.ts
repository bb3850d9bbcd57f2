/**
 * Whatever a client sends, it gets an answer or a refusal, and never finds a defect.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { answers } from "../../../src/server/redis/ServerCommands.ts"
import { keyCommands } from "../../../src/server/redis/KeyCommands.ts"
import type { RedisError, Reply } from "../../../src/server/redis/Reply.ts"
import { encode } from "../../../src/server/redis/Resp.ts"
import { Scripts } from "../../../src/server/redis/Scripts.ts"
import { Talk } from "../../../src/server/redis/CommandDispatcher.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { anyClient } from "./support/AnyClient.ts"
import { MemoryGround } from "./support/MemoryGround.ts"

const names = Object.keys(keyCommands).concat(
  Object.keys(answers),
  "AUTH HELLO RESET QUIT MULTI EXEC DISCARD WATCH UNWATCH EVAL EVALSHA constructor __proto__".split(" ")
)

const scripts = [
  "return KEYS",
  "return redis.call(ARGV[1], KEYS[1])",
  "return redis.call(unpack(ARGV))",
  "for i, k in ipairs(KEYS) do redis.pcall('del', k) end return ARGV"
]

const words = scripts.concat(
  "a b c 1 0 -1 5000 1e9 99999999999999999999 NaN nx XX PX EX GET IFEQ KEEPTTL 2 3 toString __proto__".split(" "),
  "LOAD SETINFO LIB-NAME SLOTS INFO AUTH holdfast:token:a".split(" "),
  ["", "\xff", "\0"]
)

it.effect("The Redis port answers ten thousand commands that nobody means", () =>
  Effect.gen(function*() {
    const said = Effect.catch((error: RedisError) => Effect.succeed<Reply>(error))
    const rng = new Rng(2026)
    const client = anyClient({ underWay: 0 })
    const talk = new Talk({
      client,
      ground: new MemoryGround(),
      scripts: new Scripts(),
      nowMillis: () => 0,
      authenticate: () => Effect.void,
      isStranger: () => false
    })
    const heard = new Set<string>()
    for (let turn = 0; turn < 10_000; turn++) {
      const command = [rng.pick(names), ...Array.from({ length: rng.between(0, 6) }, () => rng.pick(words))]
      const step = talk.take(command)
      assert.isNotNull(step)
      const answer = yield* said(step!.reply)
      heard.add(encode(answer, client.protocol)[0]!)
    }
    assert.includeMembers([...heard], ["+", "-", ":", "$", "*", "%"])
    assert.strictEqual(client.underWay, 0)
  }))
