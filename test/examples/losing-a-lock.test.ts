/**
 * The example that tests a program against losing its lock, which exposes the careless version.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { runExample } from "./runExample.ts"

describe("The losing-a-lock example", () => {
  it.live("in the losing-a-lock example, only the version that skips the check writes without the lock", () =>
    Effect.gen(function*() {
      const { code, stderr, stdout } = yield* runExample("losing-a-lock.ts", {})
      assert.strictEqual(code, 0, stderr)
      assert.match(stdout, /careless: \d+ runs, \d+ completed\n {2}parts written without the lock: [1-9]/)
      assert.match(stdout, /careful: \d+ runs, \d+ completed\n {2}parts written without the lock: 0\n/)
    }))
})
