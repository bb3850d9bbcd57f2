/** The values of `HOLDFAST_JOIN`, and the warning for any other value. */
import { assert, it } from "@effect/vitest"
import { environment } from "../../src/config/ConfigSource.ts"
import { read } from "../../src/config/JoinVariable.ts"

it.each([["true", true], ["TRUE", true], ["1", true], ["false", false], ["0", false], ["", false], [undefined, false]])(
  "HOLDFAST_JOIN=%s means %s, and causes no warning",
  (value, joins) => {
    assert.deepStrictEqual(read({ HOLDFAST_JOIN: value }), { joins, warnings: [] })
    assert.isEmpty(environment({ HOLDFAST_JOIN: value }).unknownNames)
  }
)

it("an unknown value of HOLDFAST_JOIN is ignored with a warning", () => {
  const { joins, warnings } = read({ HOLDFAST_JOIN: "--join" })
  assert.isFalse(joins)
  assert.match(warnings.join(), /^HOLDFAST_JOIN is ignored: .*--join.* must be true or false$/)
})
