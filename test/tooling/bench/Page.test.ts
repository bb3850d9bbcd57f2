/**
 * Tests the report generator: section markers, axes and plots.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Bars from "../../../bench/plot/Bars.ts"
import { logarithmic } from "../../../bench/plot/Scale.ts"
import { replaced } from "../../../bench/report/Page.ts"

const page = "a\n<!-- figures: x -->\nold\n<!-- end of x -->\nb\n"

describe("a section of the page", () => {
  it("a section is replaced between its markers, repeatably, without changing other text", () => {
    const once = replaced(page, "x", "new")
    assert.strictEqual(once, "a\n<!-- figures: x -->\nnew\n<!-- end of x -->\nb\n")
    assert.strictEqual(replaced(once, "x", "new"), once)
  })

  it("a missing section throws", () => assert.throws(() => replaced(page, "y", "new"), /no section "y"/))
})

describe("a logarithmic axis", () => {
  it("a log axis spans round numbers around its values, and maps equal ratios to equal distances", () => {
    const { at, ticks } = logarithmic([3, 700], 0, 100)
    assert.deepStrictEqual(ticks, [2, 5, 10, 20, 50, 100, 200, 500, 1000])
    assert.deepStrictEqual([at(2), Math.round(at(1000))], [0, 100])
    assert.approximately(at(20) - at(2), at(200) - at(20), 1e-9)
  })

  it("a log axis has only powers of ten if there would be too many ticks", () =>
    assert.deepStrictEqual(logarithmic([1, 100_000], 0, 1).ticks, [1, 10, 100, 1_000, 10_000, 100_000]))

  it("a log axis handles a single value", () => assert.strictEqual(logarithmic([10], 5, 6).at(10), 5))
})

describe("a bar chart", () => {
  it("a bar chart draws a bar for each median, and escapes names", () => {
    const bars = [{ name: "one & two", value: { median: 20, min: 10, max: 50 } }]
    const svg = Bars.draw({ title: "a < b", unit: "x", groups: [{ name: "a", bars }, { name: "b", bars }] })
    assert.include(svg, "a &lt; b")
    assert.include(svg, "one &amp; two")
    assert.strictEqual(svg.match(/<rect class="c0"/g)?.length, 2)
    assert.notInclude(svg, "NaN")
  })
})
