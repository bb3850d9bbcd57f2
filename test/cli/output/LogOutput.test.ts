/**
 * Log formats, log levels, and that logs go to stderr.
 */
import { assert, describe, it } from "@effect/vitest"
import { Cause, Console, Effect, Layer, Logger, Stdio } from "effect"
import { TestConsole } from "effect/testing"
import { layer, prettyLogger } from "../../../src/cli/output/LogOutput.ts"
import { colored, plain, type Style } from "../../../src/cli/output/Style.ts"

/** The line that the pretty logger prints for `log`. */
const prettyLine = (log: Effect.Effect<void>, style: Style = plain) =>
  Effect.gen(function*() {
    const lines: Array<string> = []
    const logger = Logger.map(prettyLogger(style), (line) => lines.push(line))
    yield* Effect.provide(log, Logger.layer([logger]))
    assert.lengthOf(lines, 1)
    return lines[0] ?? ""
  })

describe("A pretty log line", () => {
  it.effect("a pretty log line contains the time, level, message and annotations", () =>
    Effect.gen(function*() {
      const line = yield* prettyLine(
        Effect.logWarning("lost a peer", { tries: 2 }).pipe(
          Effect.annotateLogs({ node: "node1", peer: "node2", term: 7 })
        )
      )
      assert.match(line, /^\d\d:\d\d:\d\d\.\d\d\d WARN  lost a peer \{"tries":2\} peer=node2 term=7$/)
    }))

  it.effect("a pretty log line escapes control characters in untrusted text", () =>
    Effect.gen(function*() {
      const line = yield* prettyLine(
        Effect.logInfo("peer says: a\nb\u001b[2Jc").pipe(Effect.annotateLogs({ "x\r": "\u202e\u009b\u{1f469}\u200d" }))
      )
      assert.isTrue(
        line.endsWith(String.raw`peer says: a\nb\u001b[2Jc x\u000d=\u202e\u009b` + "\u{1f469}\u200d"),
        JSON.stringify(line)
      )
    }))

  it.effect("a pretty log line is followed by the indented stack trace of a defect", () =>
    Effect.gen(function*() {
      const line = yield* prettyLine(Effect.logError("ends", Cause.die(new Error("broken invariant"))))
      assert.match(line, /ERROR ends\n {4}Error: broken invariant\n( {4,}at .+\n?)+$/)
    }))

  it.effect("a pretty log line is colored only with the colored style", () =>
    Effect.gen(function*() {
      const log = Effect.logInfo("a").pipe(Effect.annotateLogs({ b: 1 }))
      assert.notInclude(yield* prettyLine(log), "\u001b")
      assert.include(yield* prettyLine(log, colored), "\u001b[32mINFO \u001b[39m a \u001b[2mb=1\u001b[22m")
    }))
})

describe("The logger", () => {
  const stdio = (isTerminal: boolean) => Stdio.layerTest({ stderrIsTerminal: Effect.succeed(isTerminal) })

  const logged = (format: "auto" | "pretty" | "json", isTerminal: boolean, level: "info" | "warn" = "info") =>
    Effect.gen(function*() {
      yield* Effect.logInfo("hello").pipe(
        Effect.annotateLogs({ node: "node1" }),
        Effect.provide(Layer.provideMerge(layer({ format, level }), stdio(isTerminal)))
      )
      yield* Console.log("asked for")
      assert.deepStrictEqual(yield* TestConsole.logLines, ["asked for"])
      return (yield* TestConsole.errorLines).map(String)
    }).pipe(Effect.provide(TestConsole.layer, { local: true }))

  it.effect("the logger writes to stderr: pretty lines on a terminal, and JSON otherwise", () =>
    Effect.gen(function*() {
      const [json] = yield* logged("auto", false)
      assert.deepInclude(JSON.parse(json ?? ""), { message: "hello", level: "INFO", annotations: { node: "node1" } })
      const [pretty] = yield* logged("auto", true)
      assert.match(pretty ?? "", /INFO {2}hello$/)
    }))

  it.effect("the logger uses an explicit format whether or not stderr is a terminal", () =>
    Effect.gen(function*() {
      assert.match((yield* logged("json", true)).join("\n"), /^\{/)
      assert.match((yield* logged("pretty", false)).join("\n"), /INFO {2}hello$/)
    }))

  it.effect("the logger drops events below the configured level", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* logged("json", false, "warn"), [])
    }))
})
