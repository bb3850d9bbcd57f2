/**
 * Replays the commands of lock libraries against a node and a real Redis, and compares the replies.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import * as RealNode from "../../cli/support/RealNode.ts"
import { has } from "../../support/Prerequisite.ts"
import { redisPrograms, RedisServer } from "../../support/servers/RedisServer.ts"
import { type Line, programs } from "./support/Programs.ts"
import { open, type WireReply } from "./support/RawRedis.ts"

/** Sends the commands one at a time and returns the replies. */
const play = Effect.fnUntraced(function*(port: number, lines: ReadonlyArray<Line>) {
  const clients = { a: yield* open({ port }), b: yield* open({ port }) }
  const replies: Array<WireReply> = []
  for (const [client, ...command] of lines) replies.push(yield* clients[client].ask(...command))
  return replies
}, Effect.scoped)

const portOf = (address: string): number => Number(address.split(":")[1])

describe.runIf(has(...redisPrograms))("A lock program (needs redis-server)", () => {
  layer(Layer.merge(RedisServer.layer, RealNode.layer), { excludeTestServices: true })((it) => {
    it.effect.each(Object.entries(programs))(
      "a lock library's commands get the same replies as from Redis: %s",
      ([, lines]) =>
        Effect.gen(function*() {
          const expected = yield* play((yield* RedisServer).port, lines)
          const replies = yield* play(portOf((yield* RealNode.RealNode).redis), lines)
          const rows = (all: ReadonlyArray<WireReply>) => lines.map((line, at) => [line.join(" "), all[at]])
          assert.deepStrictEqual(rows(replies), rows(expected))
        })
    )
  })
})
