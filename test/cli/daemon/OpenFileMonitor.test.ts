/** The log messages of a node that has run out of file descriptors. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { TestClock } from "effect/testing"
import * as OpenFileMonitor from "../../../src/cli/daemon/OpenFileMonitor.ts"

describe("The open file monitor", () => {
  it.effect("a node that is out of file descriptors warns once a minute, and logs its recovery", () => {
    const logged: Array<string> = []
    const logger = Logger.make(({ message }) => void logged.push(String(message)))
    return Effect.gen(function*() {
      let fault: string | null = null
      yield* Effect.forkScoped(OpenFileMonitor.watch(() => fault), { startImmediately: true })
      const loggedWith = (next: string | null, seconds: number) => {
        fault = next
        return Effect.map(
          TestClock.adjust(`${seconds} seconds`),
          () => logged.splice(0).map((line) => line.slice(0, 40))
        )
      }
      const warning = "This process has too many open files, so"
      const recovery = "File descriptors are available again: ac"
      assert.deepStrictEqual(yield* loggedWith(null, 100), [])
      assert.deepStrictEqual(yield* loggedWith("EMFILE", 60), [warning])
      assert.deepStrictEqual(yield* loggedWith("EMFILE", 1), [warning])
      assert.deepStrictEqual(yield* loggedWith(null, 9), [recovery])
      assert.deepStrictEqual(yield* loggedWith("ENFILE", 9), ["This machine has too many open files, so"])
      assert.deepStrictEqual(yield* loggedWith("EACCES", 1), [recovery])
    }).pipe(Effect.provide(Logger.layer([logger])))
  })
})
