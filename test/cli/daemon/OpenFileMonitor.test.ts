/** What a node says when it can open no more files. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { TestClock } from "effect/testing"
import * as OpenFiles from "../../../src/cli/daemon/OpenFileMonitor.ts"

describe("A process that can open no more files", () => {
  it.effect("warns at once and then once a minute, and says when it is over", () => {
    const said: Array<string> = []
    const logger = Logger.make(({ message }) => void said.push(String(message)))
    return Effect.gen(function*() {
      let fault: string | null = null
      yield* Effect.forkScoped(OpenFiles.watch(() => fault), { startImmediately: true })
      const saidWith = (next: string | null, seconds: number) => {
        fault = next
        return Effect.map(TestClock.adjust(`${seconds} seconds`), () => said.splice(0).map((line) => line.slice(0, 40)))
      }
      const warning = "This process can open no more files: new"
      assert.deepStrictEqual(yield* saidWith(null, 100), [])
      assert.deepStrictEqual(yield* saidWith("EMFILE", 60), [warning])
      assert.deepStrictEqual(yield* saidWith("EMFILE", 1), [warning])
      assert.deepStrictEqual(
        yield* saidWith(null, 9),
        ["Files can be opened again: new connection"].map((s) => s.slice(0, 40))
      )
      assert.deepStrictEqual(yield* saidWith("ENFILE", 9), ["This machine can open no more files: new"])
      assert.deepStrictEqual(yield* saidWith("EACCES", 1), ["Files can be opened again: new connectio"])
    }).pipe(Effect.provide(Logger.layer([logger])))
  })
})
