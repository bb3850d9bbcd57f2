/** `--watch` repeats a command every second, in place on a terminal, until the command fails. */
import { assert, describe, it } from "@effect/vitest"
import { Console, Effect, Fiber } from "effect"
import { TestClock, TestConsole } from "effect/testing"
import { watched } from "../../../src/cli/flags/WatchFlag.ts"

const counting = () => {
  let count = 0
  return Effect.suspend(() => Console.log(`look ${count += 1}\nmore`))
}

const shown = (isTerminal: boolean) =>
  Effect.gen(function*() {
    const watching = yield* Effect.forkChild(watched(true, counting(), isTerminal))
    yield* TestClock.adjust(999)
    assert.lengthOf(yield* TestConsole.logLines, 1)
    yield* TestClock.adjust(1)
    yield* Fiber.interrupt(watching)
    return yield* TestConsole.logLines
  }).pipe(Effect.provide(TestConsole.layer, { local: true }))

describe("--watch", () => {
  it.effect("--watch overwrites the previous output after one second on a terminal", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* shown(true), [1, 2].map((n) => `\u001b[Hlook ${n}\u001b[K\nmore\u001b[K\n\u001b[J`))
    }))

  it.effect("--watch appends each output if stdout is not a terminal", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual(yield* shown(false), ["look 1\nmore", "look 2\nmore"])
    }))

  it.effect("--watch stops at the first failure", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* Effect.flip(watched(true, Effect.fail("no node"), true)), "no node")
    }))

  it.effect("without --watch, the command runs only once", () =>
    Effect.gen(function*() {
      yield* watched(false, counting(), true)
      assert.deepStrictEqual(yield* TestConsole.logLines, ["look 1\nmore"])
    }).pipe(Effect.provide(TestConsole.layer, { local: true })))
})
