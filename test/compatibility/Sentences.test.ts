/** Pins the `detail` strings that released clients compare. */
import { assert, it } from "@effect/vitest"
import { problemOf, unavailable } from "../../src/server/locks/ErrorMapping.ts"

it("a write without a leader has the sentence that released CLIs compare", () => {
  assert.strictEqual(unavailable["no-leader"]().detail, "The cluster has had no leader for too long. Nothing was done.")
})

it("an ended session has the sentence that released CLIs compare", () => {
  assert.include(problemOf({ _tag: "SessionExpired" }), {
    detail: "No living session has this id. All that it held or waited for ended with it."
  })
})
