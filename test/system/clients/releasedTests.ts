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
    // `close` now keeps renewing under a block.
    "test_abort.py::test_close_warns_only_when_a_lease_ends_under_a_running_block",
    // A lazy result is now an error.
    "test_blocks.py::test_job_accepts_a_finished_future_and_warns_about_a_lazy_iterator",
    // `release()` now keeps the minimum hold of a plain acquire.
    "test_options.py::test_release_keeps_the_minimum_hold_on_request_and_warns_by_default[None"
  ],
  go: [
    // Nodes of unsupported releases are now refused.
    "TestNodeThatReportsAnOlderAPIGetsNoBatch",
    // Work that returns nil after `Close` now keeps its minimum hold.
    "TestWorkThatCloseAbortsIsReleasedWithoutItsMinimumHold",
    // A minimum hold no longer waits by default.
    "TestPartitionAfterTheGrantEndsTheLockBeforeItsSessionExpires",
    "TestMinimumHoldKeepsAReleasedLockBeyondItsTTLAndThenEnds"
  ]
}

const previousPublicTests = Effect.fnUntraced(function*(language: "python" | "go") {
  const tree = yield* tempDir
  unpack(previous, tree, `clients/${language}`)
  return yield* withPublicTestsOf(tree, language)
})

export const checkReleasedPythonTests = Effect.fnUntraced(function*(python: string) {
  const args = outdated.python.map((test) => `--deselect=tests/public/${test}`)
  yield* pytest(python, yield* previousPublicTests("python"), ...args)
})

export const checkReleasedGoTests = Effect.fnUntraced(function*(module: "." | "kubernetes") {
  yield* goTest(join(yield* previousPublicTests("go"), module), `-skip=^(${outdated.go.join("|")})$`)
})
