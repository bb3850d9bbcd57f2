/** The release's warning about outdated figures. */
import { assert, it } from "@effect/vitest"
import { outdatedFiguresWarning } from "../../../scripts/release/figures.ts"

const warningFor = (commit: string) =>
  outdatedFiguresWarning({ peers: { commit: "new" }, scale: { commit } }, "0.7.0", (found) => found === "new")

it("the release warns about only those figures that predate the previous release", () => {
  assert.match(warningFor("old")!, /^Warning: .* 0\.7\.0:\n {2}scale, measured at old: .*scale$/)
  assert.isNull(warningFor("new"))
})
