/**
 * Runs the Python and Go tests of each release against the current packages. The API snapshot detects a changed name
 * or signature, and these tests detect changed behavior.
 *
 * From 0.7.0 on, only the public tests run, and they run unchanged. Earlier releases mix public and private tests, so
 * the tables in this module exclude or adapt some. Give the reason for each new entry.
 */
import { Effect } from "effect"
import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import { goPackage, pythonPackage, root } from "../../../scripts/packages/tools.ts"
import { runIn } from "../../support/Process.ts"
import { previous, type Released, released, unpack } from "../../support/Release.ts"
import { tempDir } from "../../support/TempDir.ts"
import { isShort } from "../Options.ts"
import { goTest } from "./goTest.ts"
import { withPublicTestsOf } from "./publicTests.ts"
import { pytest } from "./pytest.ts"

/** Release 0.1.0 has no packages. */
const releases = isShort ? [previous] : Object.values(released).filter(({ version }) => !version.startsWith("0.1."))

const hasMixedTests = ({ version }: Released): boolean => /^0\.[2-6]\./.test(version)

/** The files that test private code, which may change. The conformance suite covers the behavior of that code. */
const privateTests = new Set([
  "test_failover.py",
  "test_lease.py",
  "test_manager.py",
  "test_ownership.py",
  "test_transport.py",
  "credentials_test.go",
  "events_test.go",
  "failover_test.go",
  "nodes_test.go",
  "renewer_test.go",
  "transcripts_test.go",
  "transport_test.go"
])

/** The private test files that define values for the other tests of their release. */
const requiredFiles: Readonly<Record<string, ReadonlyArray<string>>> = {
  "0.4.0": ["credentials_test.go"],
  "0.5.0": ["credentials_test.go"],
  "0.6.0": ["credentials_test.go"]
}

/** Repeated acquires now keep a session and select the leader. The current tests include versions of these. */
const beforeRepeatedLocksInPython = [
  "tests/test_session_reuse.py::test_idle_session_serves_only_its_ttl",
  "tests/test_session_reuse.py::test_most_recently_released_session_is_reused",
  "tests/test_driver.py::test_only_a_busy_client_moves_to_the_leader"
]

/** A session now joins a batch of renewals later. The current tests include versions of these. */
const earlyJoinInPython = "tests/test_renewer.py::test_session_joins_a_batch_from_halfway"
const earlyJoinInGo = ["lease_renewal_test.go", "TestSessionJoinsARenewalOnlyFromHalfway"] as const

/** Prefixes of the Python tests that expect a wrong result, or a limit or heuristic that has since changed. */
const outdatedInPython: Readonly<Record<string, ReadonlyArray<string>>> = {
  // An identity token may now have more than 4,000 bytes.
  "0.2.0": ["tests/test_config.py::test_malformed_identity_token_is_rejected_without_being_quoted[too long]"],
  // Rejecting a result dropped the minimum hold, so the job ran again on another host.
  "0.3.0": ["tests/test_blocks.py::test_job_and_lead_reject_a_result_that_would_run_later"],
  "0.4.0": [
    ...beforeRepeatedLocksInPython,
    earlyJoinInPython,
    // Retrying the end of an idle session on another connection could free the lock of a cloned machine's original.
    "tests/test_session_reuse.py::test_end_of_an_idle_session_is_retried_for_10_seconds",
    // These test mechanisms that the connection manager has replaced.
    "tests/test_limits.py::test_idle_spare_streams",
    "tests/test_limits.py::test_only_the_2_busiest_spare_streams",
    "tests/test_limits.py::test_8_requests_at_a_time_use_http",
    "tests/test_limits.py::test_64_waiters_use_http_before_the_first_stream",
    "tests/test_renewer.py::test_unanswered_batch_is_resent",
    "tests/test_streaming.py::test_many_waiters_stay_after_a_lost_hedge",
    "tests/test_streaming.py::test_client_prefers_the_leader",
    // The current tests include versions of all the following. These expect the former timing of dials and retries.
    "tests/test_acquisition.py::test_wait_of_a_caller_that_is_gone",
    "tests/test_acquisition.py::test_waiter_renews_after_half_a_second",
    "tests/test_renewer.py::test_only_the_failed_renewal_of_a_batch",
    "tests/test_renewer.py::test_retry_of_a_batch_omits",
    "tests/test_renewer.py::test_overdue_batch_is_renewed_singly",
    "tests/test_streaming.py::test_backlog_respects_the_limits",
    "tests/test_streaming.py::test_holder_keeps_its_lock_on_a_node_with_another_id",
    "tests/test_streaming.py::test_idle_stream_is_closed",
    // These expect the former rules for using HTTP.
    "tests/test_streaming.py::test_without_upgrades",
    "tests/test_streaming.py::test_waiter_uses_a_stream_that_recovers",
    "tests/test_streaming.py::test_waiter_leaves_a_silent_stream",
    "tests/test_streaming.py::test_waiter_gets_the_rejection_of_a_handshake",
    // These count connections, and expect no spare.
    "tests/test_streaming.py::test_waiter_with_a_long_ttl",
    "tests/test_streaming.py::test_new_token_is_sent_on_the_same_connection",
    "tests/test_streaming.py::test_another_account_or_trust",
    // These use private code that has been removed.
    "tests/test_limits.py::test_64_idle_connections_are_kept",
    "tests/test_limits.py::test_long_polls_open_16_connections",
    "tests/test_renewer.py::test_many_locks_stay_held",
    "tests/test_streaming.py::test_wait_is_resent_only_before"
  ],
  "0.5.0": [
    ...beforeRepeatedLocksInPython,
    earlyJoinInPython,
    // Total silence was diagnosed as `slow`, and a report waited for the next request.
    "tests/test_diagnosis.py::test_failure_before_the_last_renewal_is_not_blamed",
    "tests/test_diagnosis.py::test_close_writes_a_report_that_a_closed_stream_left_unanswered"
  ],
  "0.6.0": [...beforeRepeatedLocksInPython, earlyJoinInPython]
}

/** The acquire window now holds back the burst of this test. The current tests include a version of it. */
const unreadBurstInGo = ["driver_test.go", "TestRenewalOvertakesTheAcquiresThatTheNodeHasNotRead"] as const

/** A client that takes locks repeatedly now renews an idle session. The current tests include versions of both. */
const idleSessionsInGo = [
  ["lease_lifecycle_test.go", "TestPoolEndsEachIdleSessionWhenItsRenewalWouldBeDueAndThenStopsItsTimer"],
  // This test calls a private function that now requires a mutex.
  ["session_pool_test.go", "TestSessionBeyondThePoolLimitIsEnded"]
] as const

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
    // This test modifies the sessions of the simulated cluster, which the current harness keeps elsewhere.
    ["lease_lifecycle_test.go", "TestCloseWaitsUpToFiveSecondsForTheReleaseOfALockThatWasLostInAnOutage"],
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
    ["limits_test.go", "TestOversizedStreamMessageFailsTheConnection"],
    ["limits_test.go", "TestCallBeyondTheLimitOfAttemptsKeepsItsOldestAttemptOpen"],
    ["lease_lifecycle_test.go", "TestIdleSessionIsEndedInsteadOfReusedAfterASuspendOrAFailover"],
    // An idle session whose stream has closed now expires, instead of being ended over HTTP.
    ["session_pool_test.go", "TestCloseEndsIdleSessionsAndConnectionsAndLaterWorkStillReleases"],
    ...idleSessionsInGo
  ],
  "0.5.0": [
    // A pause has a new wording, and total silence was diagnosed as `slow`.
    ["diagnosis_test.go", "TestDiagnosisNamesWhatTheClientObserved"],
    // A report waited for the next request.
    ["diagnosis_test.go", "TestLossesAreReportedInBatchesAndAgainOnlyIfTheConnectionCloses"],
    ["diagnosis_test.go", "TestCloseReportsALossOnlyToANodeThatAcceptsItAndNeedsNoResponse"],
    unreadBurstInGo,
    earlyJoinInGo,
    ...idleSessionsInGo
  ],
  "0.6.0": [unreadBurstInGo, earlyJoinInGo, ...idleSessionsInGo]
}

/** This example prints the message of a loss, which now states the diagnosis. */
const rewordedInGo = ["holdfasttest/example_test.go", "ExampleCluster_Expire"] as const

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

/** The private names, and the wording of `LockLost`, that have changed since a release. */
const renamedInPython = [
  ["engine._nodes.streams", "engine._driver.streams"],
  ["engine._nodes", "engine._dispatcher"],
  [`_stream._RESUME_AFTER", 100`, `_stream._WAIT_RESEND_MILLIS", 100_000`],
  ["sim.engine._renewer._renewing.add(second)", "second.pending_renewals = 1"],
  [`LockLost, match="'a'"`, `LockLost, match='"a"'`],
  [`LockLost, match="freed"`, `LockLost, match="force-released"`],
  [`LockLost, match="no-progress"`, `LockLost, match="no progress"`],
  ["process did not run for", "process was paused or blocked for"]
] as const

const renamedInGo = [
  ["maxAttemptsInFlight", "attemptsMax"],
  ["maxConcurrentCalls", "httpSockets"],
  ["maxStreamOpens", "streamOpensMax"],
  ["maxUnreadAcquires", "unreadWaitsMax"],
  ["resendBurst", "httpWaitBurst"]
] as const

const applyRenames = (pattern: string, renames: ReadonlyArray<readonly [from: string, to: string]>): void => {
  for (const path of globSync(pattern)) {
    writeFileSync(path, renames.reduce((text, [from, to]) => text.replaceAll(from, to), readFileSync(path, "utf8")))
  }
}

const mixedPythonTests = Effect.fnUntraced(function*(release: Released) {
  const directory = yield* unpackTests(release, "python", "tests")
  applyRenames(join(directory, "tests/test_*.py"), renamedInPython)
  // conftest.py imports the simulation and the network, which depend on private code.
  for (const path of ["src", "pyproject.toml", "tests/simulation.py", "tests/network.py"]) {
    cpSync(join(pythonPackage, path), join(directory, path), { recursive: true })
  }
  return directory
})

/** A skipped test would still have to compile, and an unused import is an error. */
const withoutGoTest = (source: string, test: string): string => {
  const rest = source.replace(new RegExp(`^func ${test}\\(.*?^}`, "ms"), "")
  return rest.replaceAll(/^\t"(?:.*\/)?(\w+)"\n/gm, (line, name) => rest.includes(`${name}.`) ? line : "")
}

/** These files contain no tests, and depend on private code. */
const goHarnesses = new Set(["harness_test.go", "simulation_test.go", "stream_harness_test.go"])

const mixedGoTests = Effect.fnUntraced(function*(release: Released) {
  const directory = yield* unpackTests(release, "go", "*_test.go")
  applyRenames(join(directory, "*_test.go"), renamedInGo)
  for (const [file, test] of [rewordedInGo, ...outdatedInGo[release.version] ?? []]) {
    const path = join(directory, file)
    writeFileSync(path, withoutGoTest(readFileSync(path, "utf8"), test))
  }
  const isCurrent = (file: string) => !file.endsWith("_test.go") || goHarnesses.has(file)
  cpSync(goPackage, directory, { recursive: true, filter: (path) => isCurrent(basename(path)) })
  return directory
})

const publicTests = Effect.fnUntraced(function*(release: Released, language: "python" | "go") {
  const tree = yield* tempDir
  unpack(release, tree, `clients/${language}`)
  return yield* withPublicTestsOf(tree, language)
})

export const checkReleasedPythonTests = Effect.fnUntraced(function*(python: string) {
  for (const release of releases) {
    const directory = yield* hasMixedTests(release) ? mixedPythonTests(release) : publicTests(release, "python")
    const skipped = (outdatedInPython[release.version] ?? []).map((test) => `--deselect=${test}`)
    yield* pytest(python, directory, { args: skipped }).pipe(Effect.withSpan(`the tests of ${release.version}`))
  }
})

export const checkReleasedGoTests = Effect.fnUntraced(function*(module: "." | "kubernetes") {
  for (const release of releases) {
    const directory = yield* hasMixedTests(release) ? mixedGoTests(release) : publicTests(release, "go")
    yield* goTest(join(directory, module)).pipe(Effect.withSpan(`the tests of ${release.version}`))
  }
})
