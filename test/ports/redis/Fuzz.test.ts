/**
 * Random commands must produce replies and errors, never an internal error.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { keyCommands } from "../../../src/ports/redis/KeyCommands.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { cluster, connect } from "./support/MemoryPort.ts"

const names = [...keyCommands.keys()].concat(
  "AUTH HELLO RESET MULTI EXEC DISCARD WATCH UNWATCH EVAL EVALSHA FLUSHDB constructor __proto__".split(" "),
  "CLIENT CLUSTER COMMAND CONFIG ECHO INFO PING ROLE SCRIPT SELECT SENTINEL TIME".split(" ")
)

const words = [
  "return KEYS",
  "return redis.call(ARGV[1], KEYS[1])",
  "return redis.call(unpack(ARGV))",
  "for i, k in ipairs(KEYS) do redis.pcall('del', k) end return ARGV",
  ..."a b c 1 0 -1 5000 1e9 99999999999999999999 NaN nx XX PX EX GET IFEQ KEEPTTL 2 3 toString __proto__".split(" "),
  ..."LOAD SETINFO LIB-NAME SLOTS NODES MASTER INFO AUTH holdfast:token:a".split(" "),
  "",
  "\xff",
  "\0"
]

it.effect("The Redis port replies to 10,000 random commands without an internal error", () =>
  Effect.gen(function*() {
    const rng = new Rng(2026)
    const { pipeline } = yield* connect()
    const commands = Array.from(
      { length: 10_000 },
      () => [rng.pick(names), ...Array.from({ length: rng.between(0, 6) }, () => rng.pick(words))]
    )
    const replies = yield* pipeline(...commands, "PING")
    assert.deepStrictEqual(commands.filter((_, at) => /Internal error/.test(JSON.stringify(replies[at]))), [])
    assert.includeMembers(replies.map((reply) => typeof reply), ["string", "number", "object"])
  }).pipe(Effect.provide(cluster)))
