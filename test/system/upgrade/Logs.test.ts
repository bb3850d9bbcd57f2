/** Compares the current code with each release on the same random logs, in one process per release. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { runToEnd } from "../../support/Holdfast.ts"
import { has } from "../../support/Prerequisite.ts"
import { commitOf, type Released, released, unpackSource } from "../../support/Release.ts"
import { tempDir } from "../../support/TempDir.ts"
import { applyException } from "./logs/exception.ts"
import { earlierReleases } from "./Releases.ts"

/** The number of logs per release. Comparing them takes about ten seconds. */
const count = 200

const assertComparison = Effect.fnUntraced(function*(release: Released, expectation: "equal" | "differs") {
  const sources = unpackSource(release, yield* tempDir)
  if (expectation === "equal") applyException(release, sources)
  const program = [process.execPath, join(import.meta.dirname, "logs/main.ts")] as const
  const { code, stderr } = yield* runToEnd([release.version, sources, `${count}`, expectation], { program })
  assert.strictEqual(code, 0, stderr)
})

for (const release of earlierReleases) {
  const test = it.live.runIf(has(commitOf(release)))
  test(`${release.version} applies logs with the same results and states`, () => assertComparison(release, "equal"))
  if (release === released["0.2.0"]) {
    test(`the logs reveal the known difference from ${release.version}`, () => assertComparison(release, "differs"))
  }
}
