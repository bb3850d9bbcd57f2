/**
 * Help text wraps at word boundaries to fit the terminal, without losing any words.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { stripVTControlCharacters } from "node:util"
import { wrapHelp } from "../../../src/cli/output/Help.ts"
import { holdfast } from "../support/running.ts"

describe("Help", () => {
  it("wrapHelp wraps a description with a hanging indent", () => {
    assert.deepStrictEqual(wrapHelp("FLAGS\n  --ttl time    How long the lock stays taken", 40).split("\n"), [
      "FLAGS",
      "  --ttl time    How long the lock stays",
      "                taken"
    ])
  })

  it("wrapHelp ignores color codes when it measures a line", () => {
    const green = "  \u001b[32m--ttl\u001b[0m    How long the \u001b[2m(optional)\u001b[0m lock"
    assert.deepStrictEqual(wrapHelp(green, 36).split("\n"), [green.slice(0, -5), `${" ".repeat(11)}lock`])
    assert.strictEqual(wrapHelp(green, 41), green)
  })

  it("wrapHelp leaves example commands and very narrow columns unwrapped", () => {
    const example = `  holdfast run nightly --at-least 1h -- ./${"job".repeat(20)}.sh --all`
    assert.strictEqual(wrapHelp(example, 60), example)
    assert.strictEqual(wrapHelp("  --long-name    says something", 30), "  --long-name    says something")
  })

  it.effect("the help for `start` wraps to 80 columns without losing a word", () =>
    Effect.gen(function*() {
      const { stdout } = yield* holdfast("start", "--help")
      const shown = wrapHelp(stdout, 80)
      const wordsOf = (text: string) => stripVTControlCharacters(text).split(/\s+/)
      assert.deepStrictEqual(wordsOf(shown), wordsOf(stdout))
      assert.isAbove(stdout.split("\n").filter((line) => line.length > 80).length, 10)
      assert.deepStrictEqual(shown.split("\n").filter((line) => line.length > 80), [])
    }))

  it.effect.each(["run", "dev", "clients"])(
    "the help for `%s` states each default once",
    (command) =>
      Effect.gen(function*() {
        const { stdout } = yield* holdfast(command, "--help")
        assert.include(stdout, "(default")
        assert.notMatch(stdout, /\(default.*\(default|\(default: ""\)/)
      })
  )
})
