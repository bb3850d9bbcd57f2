/**
 * Runs the Python and Go tests of each release against the current packages. The API snapshot detects a changed name
 * or signature, and these tests detect changed behavior.
 */
import { Effect } from "effect"
import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import { goPackage, pythonPackage, root } from "../../../scripts/packages/tools.ts"
import { runIn } from "../../support/Process.ts"
import { previous, type Released, released } from "../../support/Release.ts"
import { tempDir } from "../../support/TempDir.ts"
import { isShort } from "../Options.ts"
import { goTest } from "./goTest.ts"
import { pytest } from "./pytest.ts"

/** Release 0.1.0 has no packages. */
const releases = isShort ? [previous] : Object.values(released).filter(({ version }) => !version.startsWith("0.1."))

/** The files that test private code, which may change. The conformance suite covers the behavior of that code. */
const privateTests = new Set([
  "test_failover.py",
  "test_lease.py",
  "test_ownership.py",
  "test_transport.py",
  "credentials_test.go",
  "events_test.go",
  "failover_test.go",
  "nodes_test.go",
  "renewer_test.go",
  "transport_test.go"
])

/** The private test files that define values for the other tests of their release. */
const requiredFiles: Readonly<Record<string, ReadonlyArray<string>>> = { "0.4.0": ["credentials_test.go"] }

/** The Python tests that expect a wrong result, or a limit that a later release has raised. */
const outdatedInPython: Readonly<Record<string, ReadonlyArray<string>>> = {
  // An identity token may now have more than 4,000 bytes.
  "0.2.0": ["tests/test_config.py::test_malformed_identity_token_is_rejected_without_being_quoted[too long]"],
  // Rejecting a result dropped the minimum hold, so the job ran again on another host.
  "0.3.0": ["tests/test_blocks.py::test_job_and_lead_reject_a_result_that_would_run_later"],
  // Retrying the end of an idle session on another connection could free the lock of a cloned machine's original.
  "0.4.0": ["tests/test_session_reuse.py::test_end_of_an_idle_session_is_retried_for_10_seconds"]
}

/** The Go tests that expect a wrong result, or that depend on private code or timing. */
const outdatedInGo: Readonly<Record<string, ReadonlyArray<readonly [file: string, test: string]>>> = {
  // The retry of a rejected renewal now follows the private clock, which this test freezes.
  "0.2.0": [["session_test.go", "TestInconclusiveResponseNeitherRenewsNorEndsTheLease"]],
  // This test calls a private function whose signature has changed. The current tests include it.
  "0.3.0": [["work_test.go", "TestNestedAcquireThatIsRetriedEarlyPollsForTheMinimumThatNodesAccept"]],
  "0.4.0": [
    // These two expect a reused session's grant to be returned without a renewal, although it reports a lease of 1 ms.
    ["lease_lifecycle_test.go", "TestReusedSessionIsRenewedWithItsAcquireAfterTwoPercentOfItsTTL"],
    ["session_pool_test.go", "TestLeaseOfAReusedSessionMovesOnlyWithTheResponseToItsRenewal"],
    // These pin the hedging, the bypasses, the limiters and the delays that the connection manager has replaced.
    ["stream_test.go", "TestWaitersShareOneConnectionAndResumeOnAStreamWithTheirSequenceNumbers"],
    ["stream_test.go", "TestFewRequestsUseHTTPDuringAReconnectAndReleasesDoNotBlockRenewals"],
    ["stream_test.go", "TestManyWaitersStayAfterAFailoverUntilTheirNodeIsNotReady"],
    ["stream_test.go", "TestRenewalBypassesASilentStreamOnlyNearTheEndOfItsLease"],
    ["stream_test.go", "TestSlowAddressAmongThreeIsNotDialedAgainWithinASecond"],
    ["stream_test.go", "TestOverdueRequestIsNotDuplicatedWhileThrottledButFollowsARenewal"],
    ["stream_test.go", "TestClientMovesToTheLeaderUnlessItHasRecentlyLeftIt"],
    ["stream_test.go", "TestRefusedAddressIsDialedAgainOnlyAfterItsDelay"],
    ["stream_test.go", "TestRetryBehindOneAddressSkipsTheSameNodeAndAHangingDial"],
    ["stream_test.go", "TestDeadConnectionToASoleNodeIsReplacedAndClosed"],
    ["limits_test.go", "TestSurplusSessionsAreEndedTwoAtATimeOverHTTP"],
    ["lease_renewal_test.go", "TestSessionJoinsARenewalOnlyFromHalfwayAndOnlyIfTheNodeSupportsBatches"],
    ["lease_renewal_test.go", "TestChangeOfStreamRenewsAllHeldLocksInFullBatchesAndNoWaiter"],
    [
      "lease_renewal_test.go",
      "TestUnansweredBatchIsResentAfterTwiceThePreviousLatencyAndThenAfterHalfOfTheRemainingLease"
    ],
    ["lease_renewal_test.go", "TestBatchLeavesAFrozenNodeAtOnceAndSeveralBatchesAfterAThirdOfTheRemainingLease"],
    ["lease_lifecycle_test.go", "TestAcquireUsesHTTPWhileTheStreamsAreBrokenOnlyIfItDoesNotWait"],
    ["lease_lifecycle_test.go", "TestGrantWithAMaxHoldIsRequestedAgainOnlyAfterAWaitOfOverFivePercent"],
    // These use private code that the connection manager has replaced. The current tests include them.
    ["stream_test.go", "TestRenewalOvertakesTheAcquiresThatTheNodeHasNotRead"],
    ["stream_test.go", "TestSlowHandshakeThatSucceedsEndsTheFallback"],
    ["stream_test.go", "TestKeyForAnotherClusterIsNotSentOnAnOpenStream"],
    ["limits_test.go", "TestCallBeyondTheLimitOfAttemptsKeepsItsOldestAttemptOpen"],
    ["lease_lifecycle_test.go", "TestIdleSessionIsEndedInsteadOfReusedAfterASuspendOrAFailover"],
    ["session_pool_test.go", "TestSessionBeyondThePoolLimitIsEnded"],
    // An idle session whose stream has closed now expires, instead of being ended over HTTP.
    ["session_pool_test.go", "TestCloseEndsIdleSessionsAndConnectionsAndLaterWorkStillReleases"]
  ]
}

/** Unpacks the test files of one package of a release, without the private tests, into a temporary directory. */
const unpackTests = Effect.fnUntraced(function*({ commit, version }: Released, language: string, pathspec: string) {
  const directory = yield* tempDir
  const archive = join(directory, "tests.tar")
  yield* runIn(root)("git", "archive", "--output", archive, `${commit}:clients/${language}`, pathspec)
  yield* runIn(directory)("tar", "-xf", archive)
  for (const file of globSync("**", { cwd: directory })) {
    if (privateTests.has(basename(file)) && !requiredFiles[version]?.includes(file)) rmSync(join(directory, file))
  }
  return directory
})

export const checkReleasedPythonTests = Effect.fnUntraced(function*(python: string) {
  for (const release of releases) {
    const directory = yield* unpackTests(release, "python", "tests")
    // conftest.py imports the simulation and the network, which depend on private code.
    for (const path of ["src", "pyproject.toml", "tests/simulation.py", "tests/network.py"]) {
      cpSync(join(pythonPackage, path), join(directory, path), { recursive: true })
    }
    const skipped = (outdatedInPython[release.version] ?? []).map((test) => `--deselect=${test}`)
    yield* pytest(python, directory, { args: skipped }).pipe(
      Effect.withSpan(`the tests of ${release.version}`)
    )
  }
})

/** A skipped test would still have to compile, and an unused import is an error. */
const withoutGoTest = (source: string, test: string): string => {
  const rest = source.replace(new RegExp(`^func ${test}\\(.*?^}`, "ms"), "")
  return rest.replaceAll(/^\t"(?:.*\/)?(\w+)"\n/gm, (line, name) => rest.includes(`${name}.`) ? line : "")
}

/** These files contain no tests, and depend on private code. */
const goHarnesses = new Set(["harness_test.go", "simulation_test.go", "stream_harness_test.go"])

export const checkReleasedGoTests = Effect.fnUntraced(function*(module: "." | "kubernetes") {
  for (const release of releases) {
    const directory = yield* unpackTests(release, "go", "*_test.go")
    for (const [file, test] of outdatedInGo[release.version] ?? []) {
      const path = join(directory, file)
      writeFileSync(path, withoutGoTest(readFileSync(path, "utf8"), test))
    }
    const isCurrent = (file: string) => !file.endsWith("_test.go") || goHarnesses.has(file)
    cpSync(goPackage, directory, { recursive: true, filter: (path) => isCurrent(basename(path)) })
    yield* goTest(join(directory, module)).pipe(
      Effect.withSpan(`the tests of ${release.version}`)
    )
  }
})
