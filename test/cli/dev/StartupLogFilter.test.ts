/**
 * Which of the nodes' log lines a terminal shows during startup.
 */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Effect, Logger } from "effect"
import { TestConsole } from "effect/testing"
import * as StartupLogFilter from "../../../src/cli/dev/StartupLogFilter.ts"
import { prettyLogger } from "../../../src/cli/output/LogOutput.ts"
import { colored } from "../../../src/cli/output/Style.ts"

/** A node logs an election, an error with a second line, and its shutdown. */
const start = Effect.fnUntraced(function*(log: StartupLogFilter.StartupLog) {
  const written: Array<string> = []
  const logger = Logger.map(prettyLogger(colored), (text) => written.push(...text.split("\n")))
  yield* Effect.logInfo("stands for election").pipe(
    Effect.andThen(Effect.logError("ends", Cause.fail("disk full"))),
    Effect.andThen(Effect.logInfo("stops")),
    Effect.provide(Logger.layer([logger]))
  )
  const onLine = log.lines("node1 | ")
  for (const line of written) yield* onLine(line)
})

/** The lines printed for that startup and for one later line. */
const shown = (isQuiet: boolean, then: (log: StartupLogFilter.StartupLog) => Effect.Effect<void>) =>
  Effect.gen(function*() {
    const log = StartupLogFilter.make(isQuiet)
    yield* start(log)
    yield* then(log)
    yield* log.lines("node2 | ")("12:00:00.000 INFO  serves")
    const lines = (yield* TestConsole.errorLines).map(String)
    return lines.map((line) => /stands|ends|disk full|stops|serves/.exec(line)?.[0])
  }).pipe(Effect.provide(TestConsole.layer, { local: true }))

describe("The startup log", () => {
  it.effect("a successful startup shows only warnings and errors", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* shown(true, ({ discard }) => discard), ["ends", "disk full", "serves"])
    }))

  it.effect("a failed startup also shows the buffered log lines", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* shown(true, ({ show }) => show), ["ends", "disk full", "stands", "stops", "serves"])
    }))

  it.effect("every log line is shown in order if filtering is off", () =>
    Effect.gen(function*() {
      const all = ["stands", "ends", "disk full", "stops", "serves"]
      assert.deepStrictEqual(yield* shown(false, ({ discard }) => discard), all)
    }))
})
