/**
 * The example that tests a program against losing its lock, which exposes the careless version.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { runExample } from "./runExample.ts"

describe("The losing-a-lock example", () => {
  it.live("the careless report writes after losing its lock, and the careful report does not", () =>
    Effect.gen(function*() {
      const { code, stderr, stdout } = yield* runExample("losing-a-lock.ts", {})
      assert.strictEqual(code, 0, stderr)
      assert.match(stdout, /careless: \d+ runs, \d+ completed\n {2}parts written without the lock: [1-9]/)
      assert.match(stdout, /careful: \d+ runs, \d+ completed\n {2}parts written without the lock: 0\n/)
    }))
})
