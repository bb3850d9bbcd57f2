/**
 * The node harness: one run of complete nodes and real clients. All production layers are used except the network and
 * the disk. A run is deterministic: the same scenario always produces the same run.
 */
import { Cause, Effect, Logger, Random } from "effect"
import { randomUUID } from "node:crypto"
import { rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { isVoter } from "../../../src/node/peers/PeerAdmission.ts"
import { membersOf } from "../../../src/raft/RaftState.ts"
import { slowestRate } from "../../../src/sim/Scenario.ts"
import { noRecorder, type SimRecorder } from "../../../src/sim/SimRecorder.ts"
import { Violation } from "../../../src/sim/Violation.ts"
import { MemoryNetwork } from "../../../src/transport/MemoryNetwork.ts"
import { checkBackup } from "./BackupChecker.ts"
import { isAltered } from "./ComparisonChecker.ts"
import { intervene } from "./Interventions.ts"
import type { NodeCluster } from "./NodeCluster.ts"
import { type NodeHarness, type Run, setUp } from "./NodeHarness.ts"
import type { NodeHost } from "./NodeHost.ts"
import type { NodeScenario } from "./NodeScenario.ts"
import { emptyStats, loggerOf, type NodeStats } from "./NodeStats.ts"
import { SimClock } from "./SimClock.ts"
import { ViolationLog } from "./ViolationLog.ts"
import { VirtualTime } from "./VirtualTime.ts"

/** Fails with the first violation. The fibers of the run need no interruption, because its event loop stops. */
export const simulateNodes = (
  scenario: NodeScenario,
  recorder: (now: () => number) => SimRecorder = () => noRecorder,
  drive: typeof simulate = simulate
): Effect.Effect<{ readonly counts: NodeStats; readonly simulatedMillis: number }, Violation> =>
  Effect.suspend(() => {
    const [time, stats, violations] = [new VirtualTime(), emptyStats(), new ViolationLog()]
    const directory = join(tmpdir(), `holdfast-sim-${randomUUID()}`)
    const fiber = drive({ scenario, time, stats, violations, directory, recorder: recorder(time.now) }).pipe(
      Effect.provide([MemoryNetwork.layer, Logger.layer([loggerOf(stats, violations)])]),
      Random.withSeed(`seed ${scenario.seed}`),
      Effect.runForkWith(new SimClock(time).context)
    )
    return Effect.promise(() => time.runUntil(() => fiber.pollUnsafe() !== undefined)).pipe(
      Effect.flatMap(() => fiber.pollUnsafe()!),
      Effect.flatMap(({ faults, oracle }) => Effect.forEach(faults.exported, (disk) => checkBackup(disk, oracle))),
      Effect.map(({ length: restores }) => ({ counts: { ...stats, restores }, simulatedMillis: time.now() })),
      Effect.catchCause((cause) => Effect.fail(new Violation(scenario, time.now(), Cause.squash(cause)))),
      Effect.ensuring(Effect.sync(() => rmSync(directory, { recursive: true, force: true })))
    )
  })

const simulate = Effect.fnUntraced(function*(run: Run) {
  const harness = yield* setUp(run)
  const { cluster, comparisons, faults, now, oracle, scenario, stats, turnObserver } = harness
  yield* cluster.repairAll()
  for (const host of cluster.hosts) yield* cluster.start(host)
  const unfinished = new Set<{ readonly name: string }>()
  const start = (task: { readonly name: string; readonly run: Effect.Effect<void> }) => {
    unfinished.add(task)
    return cluster.background(Effect.map(task.run, () => void unfinished.delete(task)))
  }
  yield* Effect.forEach(harness.programs, start)
  for (const fault of scenario.faults.filter(({ atMillis }) => atMillis < scenario.faultyMillis)) {
    yield* start({ name: `the fault "${fault.kind}"`, run: Effect.delay(faults.inject(fault), fault.atMillis) })
  }
  while (now() <= scenario.faultyMillis) {
    for (const host of turnObserver.takeElected()) {
      yield* cluster.background(faults.elected(host, turnObserver.elections === 1))
    }
    yield* advance(harness)
  }
  yield* harness.administrator.end
  yield* cluster.heal()
  harness.network.heal()
  yield* recover(harness, unfinished)
  stats.commits = oracle.length
  stats.grants = oracle.grants
  stats.elections = turnObserver.elections
  stats.matchingHashes = comparisons.matches
  return harness
})

const advance = Effect.fnUntraced(function*(harness: NodeHarness) {
  const { cluster, scenario, stats, turnObserver } = harness
  // To hit the first leader during bootstrap, it must be detected before its first message arrives.
  const millis = scenario.huntsLeaders && turnObserver.elections === 0 ? 1 : 10
  yield* Effect.sleep(millis)
  harness.network.injectFaults()
  harness.leases.check()
  harness.agreement.check()
  if (scenario.scope !== "all" && cluster.up.length > scenario.voters / 2) harness.grants.advance(millis)
  for (const { node: { freshness: { staleness } } } of cluster.up) if (staleness) stats[`stale: ${staleness}`] += 1
  yield* harness.readers.advance(millis)
  yield* harness.operator.advance(millis)
  yield* harness.administrator.advance(millis)
  harness.violations.assert()
})

const recoveryMillisMax = 30_000

/** How long a node has to find the leader, or to learn of its removal, without the operator. */
const strandedMillisMax = 10_000

/** The recovery phase: every client must exit, every repair must end, and no session or lock may remain. */
const recover = Effect.fnUntraced(function*(harness: NodeHarness, unfinished: ReadonlySet<{ readonly name: string }>) {
  const { agreement, cluster, now, oracle, scenario } = harness
  const deadline = now() + recoveryMillisMax / slowestRate(scenario)
  const strandedAt = now() + strandedMillisMax
  const until = Effect.fnUntraced(function*(fault: string, isDone: () => boolean) {
    while (!isDone()) {
      if (now() > deadline) {
        return yield* Effect.die(new Error(`all faults are healed, but ${fault}: ${describe(cluster)}`))
      }
      if (now() > strandedAt) yield* intervene(harness)
      yield* advance(harness)
    }
  })
  const onAll = (isDone: (host: NodeHost) => boolean) => () => cluster.hosts.every(isDone)
  yield* until("there is no leader", () => cluster.leader !== undefined)
  for (const task of unfinished) yield* until(`${task.name} has not ended`, () => !unfinished.has(task))
  yield* until("a lock is held", () => oracle.locks.length === 0)
  yield* until("a session is still open", () => !oracle.hasSessions)
  yield* until("a node is down", onAll(({ running }) => running !== undefined))
  if (scenario.changeMillis === 0) {
    yield* until(
      "a node is not a voter",
      onAll(({ state }) => state !== undefined && isVoter(state))
    )
  }
  yield* until(
    "a node is behind",
    onAll(({ running }) => running !== undefined && Effect.runSync(running.node.status).lastApplied >= oracle.length)
  )
  yield* until(
    "the states differ",
    onAll((host) => host.running?.node.isDiverged() === false && isAltered(host) === isAltered(cluster.hosts[0]!))
  )
  const compared = yield* Effect.forkChild(agreement.compareSnapshots)
  yield* until("a snapshot is not taken", () => compared.pollUnsafe() !== undefined)
})

const describe = ({ hosts }: NodeCluster): string =>
  hosts.map(({ id, lastError, state }) => {
    if (state === undefined) return `${id} is down, ${lastError}`
    const { commitIndex, isDiverged, log, role, term } = state
    const members = membersOf(state).map(({ nodeId, voter }) => `${nodeId}${voter ? "" : " (learner)"}`).join(" ")
    return `${id} is a ${isDiverged ? "diverged " : ""}${role._tag} in term ${term}, ` +
      `has committed ${commitIndex} of ${log.lastIndex}, and lists ${members}`
  }).join("; ")
