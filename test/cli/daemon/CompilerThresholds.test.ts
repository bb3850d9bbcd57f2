/** The thresholds of V8's compilers at different loads. `test/internals.test.ts` checks their effect. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as CompilerThresholds from "../../../src/cli/daemon/CompilerThresholds.ts"

it.effect("the thresholds are lowered only while the node is mostly idle, and each time after a longer wait", () =>
  Effect.gen(function*() {
    let idleMillis = 0
    const changes: Array<boolean> = []
    const compiler = { idleMillis: () => idleMillis, setEager: (isEager: boolean) => void changes.push(isEager) }
    yield* Effect.forkScoped(CompilerThresholds.watch(compiler), { startImmediately: true })
    const changesAfter = (millis: number) => {
      idleMillis += millis
      return Effect.map(TestClock.adjust("1 second"), () => changes.splice(0))
    }
    assert.deepStrictEqual(yield* changesAfter(749), [])
    assert.deepStrictEqual(yield* changesAfter(750), [true])
    assert.deepStrictEqual(yield* changesAfter(1_000), [])
    assert.deepStrictEqual(yield* changesAfter(749), [false])
    const loads = [900, 0, 900, 900, 0, 900, 900, 900, 900]
    assert.deepStrictEqual(yield* Effect.forEach(loads, changesAfter), [[], [], [], [true], [false], [], [], [], [
      true
    ]])
  }))
