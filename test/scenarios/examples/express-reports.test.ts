/**
 * The Express example: a previous holder's write cannot overwrite the current holder's.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { runExample } from "./runExample.ts"

describe("The Express example", () => {
  it.live("the Express example keeps the new holder's report even if the old handler is still running", () =>
    Effect.gen(function*() {
      const { code, stderr, stdout } = yield* runExample("express-reports.ts", {})
      assert.strictEqual(code, 0, stderr)
      const lines = stdout.trim().split("\n").filter((line) => !line.includes("disconnects"))
      assert.deepStrictEqual(lines, [
        "saving Ann's text",
        "saved Ann's text",
        "saving Ben's text",
        "saved Ben's text",
        "Ben gets 200",
        "Ann gets 412",
        "the report is Ben's text"
      ])
      assert.include(stdout, "Ann loses the lock and disconnects")
    }))
})
