/**
 * Runs the public Python and Go tests of the previous release, unchanged, against the current packages. The API
 * snapshot detects a changed name or signature, and these tests detect changed behavior.
 */
import { Effect } from "effect"
import { join } from "node:path"
import { previous, unpack } from "../../support/Release.ts"
import { tempDir } from "../../support/TempDir.ts"
import { goTest } from "./goTest.ts"
import { withPublicTestsOf } from "./publicTests.ts"
import { pytest } from "./pytest.ts"

/**
 * The tests that expect behavior which was changed on purpose. Each needs an upgrade step in the changelog, and a
 * current version. A release empties both lists.
 */
const outdated = {
  python: [
    // A subclass that overrides only `acquire` is now an error. The first file defines one when it is imported.
    "test_overrides.py",
    "test_reentrancy.py::test_override_of_acquire_reenters_the_name_that_it_has_chosen",
    // A maximum hold below the minimum hold is now an error.
    "test_options.py::test_minimum_hold_above_the_maximum_hold_logs_a_warning[601"
  ],
  go: [
    // A maximum hold below the minimum hold is now an error.
    "TestMinimumHoldAboveTheMaximumHoldLogsAWarning"
  ]
}

const previousPublicTests = Effect.fnUntraced(function*(language: "python" | "go") {
  const tree = yield* tempDir
  unpack(previous, tree, `clients/${language}`)
  return yield* withPublicTestsOf(tree, language)
})

export const checkReleasedPythonTests = Effect.fnUntraced(function*(python: string) {
  const args = outdated.python.map((test) => `--${test.includes("::") ? "deselect" : "ignore"}=tests/public/${test}`)
  yield* pytest(python, yield* previousPublicTests("python"), ...args)
})

export const checkReleasedGoTests = Effect.fnUntraced(function*(module: "." | "kubernetes") {
  yield* goTest(join(yield* previousPublicTests("go"), module), `-skip=^(${outdated.go.join("|")})$`)
})
