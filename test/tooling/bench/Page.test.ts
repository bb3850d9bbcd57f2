/**
 * Tests the generator of the performance page.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Figures from "../../../bench/all/Figures.ts"
import { read, replaced, withFigures } from "../../../bench/report/Page.ts"
import { sectionsOf } from "../../../bench/report/Sections.ts"

const page = "a\n<!-- figures: x -->\nold\n<!-- end of x -->\nb\n"

describe("a section of the page", () => {
  it("a section is replaced between its markers, repeatably, without changing other text", () => {
    const once = replaced(page, "x", "new")
    assert.strictEqual(once, "a\n<!-- figures: x -->\nnew\n<!-- end of x -->\nb\n")
    assert.strictEqual(replaced(once, "x", "new"), once)
  })

  it("a missing section throws", () => assert.throws(() => replaced(page, "y", "new"), /no section "y"/))
})

describe("the table of backlogs", () => {
  const taken = Figures.read().backlog!
  const runs = [
    { shareOfCapacity: 0.9, failed: 7, lost: 0, recoverySeconds: null, bystandersLost: 1, bystanderP99Ms: 10 },
    { shareOfCapacity: 0.5, failed: 0, lost: 0, recoverySeconds: 2, bystandersLost: 0, bystanderP99Ms: Infinity },
    { shareOfCapacity: 0.6, failed: 1, lost: 4, recoverySeconds: 3, bystandersLost: 1, bystanderP99Ms: 20 }
  ].map((run) => Object.assign({}, taken.results[0]!, run))
  const tableOf = (count: number) => sectionsOf({ backlog: { ...taken, results: runs.slice(0, count) } })["backlog"]

  it("three runs are shown as medians, but lost locks as totals", () => {
    assert.include(tableOf(3), "| Holdfast | 60% | 1 | 4 | 3 | 2 | 20 | 3 |")
    assert.notInclude(tableOf(3), "preliminary")
  })

  it("two runs are marked as preliminary", () => assert.include(tableOf(2), "preliminary"))
})

describe("docs/performance.md", () => {
  it("shows the stored figures, as `npm run bench -- report` writes them", () => {
    assert.strictEqual(read(), withFigures(read(), Figures.read()))
  })

  it("names the command of each part that has no figures", () => {
    const empty = withFigures(read(), {})
    for (const part of Figures.parts) assert.include(empty, `Not measured yet: \`${Figures.commandOf(part)}\`.`)
  })
})
