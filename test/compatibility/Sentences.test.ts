/** Pins the `detail` strings that released clients compare. */
import { assert, it } from "@effect/vitest"
import { overloaded } from "../../src/api/OverloadLimits.ts"
import { Overloaded } from "../../src/api/Problems.ts"
import { limitOf } from "../../src/older/api/OverloadLimit.ts"
import { problemOf, unavailable } from "../../src/server/locks/ErrorMapping.ts"

const load = "There is more to do than the limits allow. Nothing was done."

it("a node's load has the sentence that released CLIs and the Go client of 0.7.0 compare", () => {
  assert.include(unavailable.overloaded(), { detail: load, limit: "load" })
})

it("a write without a leader has the sentence that released CLIs compare", () => {
  assert.strictEqual(unavailable["no-leader"]().detail, "The cluster has had no leader for too long. Nothing was done.")
})

it("an ended session has the sentence that released CLIs compare", () => {
  assert.include(problemOf({ _tag: "SessionExpired" }), {
    detail: "No living session has this id. All that it held or waited for ended with it."
  })
})

it("the limit is read from its field, and from the sentence only if an older node omits the field", () => {
  const problems = [overloaded("account", load), new Overloaded({ detail: load }), new Overloaded({ detail: "Other." })]
  assert.deepStrictEqual(problems.map(limitOf), ["account", "load", undefined])
})
