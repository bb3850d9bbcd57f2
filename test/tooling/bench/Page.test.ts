/**
 * Tests the generator of the performance page.
 */
import { assert, describe, it } from "@effect/vitest"
import * as Figures from "../../../bench/all/Figures.ts"
import { read, replaced, withFigures } from "../../../bench/report/Page.ts"

const page = "a\n<!-- figures: x -->\nold\n<!-- end of x -->\nb\n"

describe("a section of the page", () => {
  it("a section is replaced between its markers, repeatably, without changing other text", () => {
    const once = replaced(page, "x", "new")
    assert.strictEqual(once, "a\n<!-- figures: x -->\nnew\n<!-- end of x -->\nb\n")
    assert.strictEqual(replaced(once, "x", "new"), once)
  })

  it("a missing section throws", () => assert.throws(() => replaced(page, "y", "new"), /no section "y"/))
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
