/**
 * The limit on log output that waits for a blocked destination.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger, References } from "effect"
import { Writable } from "node:stream"
import { setImmediate } from "node:timers/promises"
import { bytesMax, layer } from "../../../src/cli/output/LogBacklog.ts"

/** A blocked destination, and a logger whose every line takes a quarter of the limit. */
const setUp = () => {
  const logged: Array<string> = []
  const blocked: Array<() => void> = []
  const output = new Writable({ write: (_chunk, _encoding, done) => void blocked.push(done) })
  const padding = Buffer.alloc(bytesMax / 4)
  const logger = Logger.make(({ fiber, message }) => {
    logged.push([message, Object.values(fiber.getRef(References.CurrentLogAnnotations))].flat().join(" "))
    output.write(padding)
  })
  const nextTurn = Effect.promise(() => setImmediate())
  const completeWrite = Effect.andThen(Effect.sync(() => blocked.shift()?.()), nextTurn)
  const unblock = Effect.andThen(nextTurn, Effect.repeat(completeWrite, { while: () => blocked.length > 0 }))
  return { completeWrite, logged, logs: layer(logger, output), unblock }
}

const logEach = (lines: string) => Effect.forEach(lines, (line) => Effect.logInfo(line))

const report = "dropped log lines because stderr was blocked"

describe("The log backlog", () => {
  it.effect("a backlog up to the limit loses no line", () => {
    const { logged, logs, unblock } = setUp()
    return Effect.gen(function*() {
      yield* Effect.andThen(logEach("abcd"), unblock)
      yield* Effect.andThen(logEach("e"), unblock)
      assert.deepStrictEqual(logged, [..."abcde"])
    }).pipe(Effect.provide(logs))
  })

  it.effect("past the limit, lines are dropped until the backlog is written, and each gap is reported once", () => {
    const { completeWrite, logged, logs, unblock } = setUp()
    return Effect.gen(function*() {
      yield* Effect.andThen(logEach("abcdef"), completeWrite)
      yield* Effect.andThen(logEach("g"), unblock)
      yield* Effect.andThen(logEach("hijkl"), unblock)
      assert.deepStrictEqual(logged, [..."abcd", `${report} 3`, ..."hijk", `${report} 1`])
    }).pipe(Effect.provide(logs))
  })

  it.effect("the report of a gap has none of the annotations of the dropped lines", () => {
    const { logged, logs, unblock } = setUp()
    return Effect.gen(function*() {
      yield* Effect.andThen(Effect.annotateLogs(logEach("abcde"), { does: "free" }), unblock)
      assert.strictEqual(logged.at(-1), `${report} node1 1`)
    }).pipe(Effect.provide(logs), Effect.annotateLogs({ node: "node1" }))
  })
})
