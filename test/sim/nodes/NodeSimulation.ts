/**
 * The node harness: one run of complete nodes and real clients, under the same scenarios as the core harness. All
 * production layers are used except the network and the disk, and time is controlled by the `TestClock`.
 *
 * A run is deterministic: the same scenario always produces the same run.
 */
import { Deferred, Effect, Fiber, Logger, Random, type Scope } from "effect"
import { TestClock } from "effect/testing"
import { type Scenario, slowestRate } from "../../../src/sim/Scenario.ts"
import { noRecorder, type SimRecorder } from "../../../src/sim/SimRecorder.ts"
import { Violation } from "../../../src/sim/Violation.ts"
import { MemoryNetwork } from "../../../src/transport/MemoryNetwork.ts"
import { runMutex } from "./EtcdProgram.ts"
import { runLibraryClient } from "./LibraryClient.ts"
import type { NodeCluster } from "./NodeCluster.ts"
import { type NodeHarness, setUp } from "./NodeHarness.ts"
import type { Running } from "./NodeHost.ts"
import { runPolling, runProgram } from "./RedisProgram.ts"
import { runSessionless } from "./SessionlessClient.ts"

/** Provides a run with its clock, network and random numbers. The result fails with the first violation. */
export const inVirtualTime = <A>(
  run: (scenario: Scenario, time: Time, recorder: SimRecorder) => Effect.Effect<A, never, MemoryNetwork | Scope.Scope>
) =>
(scenario: Scenario, recorder: (now: () => number) => SimRecorder = () =>
  noRecorder): Effect.Effect<A, Violation> =>
{
  const time = { millis: 0 }
  return detached(run(scenario, time, recorder(() => time.millis))).pipe(
    Effect.catchCause((cause) =>
      Effect.fail(new Violation(scenario, time.millis, (cause.reasons[0] as { defect?: unknown })?.defect ?? cause))
    ),
    Effect.provide(MemoryNetwork.layer),
    // Outermost, so that every part of the run uses this clock. It waits for the fibers that it wakes, even on a busy
    // machine; otherwise the run would not be deterministic.
    Effect.provide(TestClock.layer({ warningDelay: "20 seconds" })),
    Effect.provide(Logger.layer([])),
    Random.withSeed(`seed ${scenario.seed}`)
  )
}

/**
 * Runs an effect without waiting for its finalizers, which may wait for a disk after the clock has stopped advancing.
 */
const detached = <A, E, R>(run: Effect.Effect<A, E, R | Scope.Scope>): Effect.Effect<A, E, Exclude<R, Scope.Scope>> =>
  Effect.gen(function*() {
    const outcome = yield* Deferred.make<A, E>()
    const reported = Effect.flatMap(Effect.exit(run), (exit) => Deferred.done(outcome, exit))
    yield* Effect.forkDetach(Effect.scoped(reported))
    return yield* Deferred.await(outcome)
  })

export interface Time {
  millis: number
}

export const simulateNodes = inVirtualTime(Effect.fnUntraced(function*(scenario, time, recorder) {
  const harness = yield* setUp(scenario, recorder)
  const { cluster, faults, violations, stats, turnObserver } = harness
  yield* cluster.repairAll()
  for (const host of cluster.hosts) yield* cluster.start(host)
  const programs = [
    ...harness.libraryClients.map(runLibraryClient),
    ...harness.sessionless.map(runSessionless),
    ...harness.redisPrograms.map(runProgram),
    ...harness.redisPollers.map(runPolling),
    ...harness.etcdPrograms.map(runMutex)
  ]
  const clients = yield* Effect.forEach(programs, (program) => Effect.forkChild(program))
  let next = 0
  const advance = Effect.fnUntraced(function*() {
    // To hit the first leader during bootstrap, it must be detected before its first message arrives.
    const stepMillis = scenario.huntsLeaders && turnObserver.elections === 0 ? 1 : stepMillisMax
    time.millis += stepMillis
    yield* TestClock.adjust(stepMillis)
    yield* harness.links.injectFaults
    harness.leases.check()
    harness.agreement.check()
    yield* harness.readers.advance(stepMillis)
    yield* harness.operator.advance(stepMillis)
    yield* harness.administrator.advance(stepMillis)
    violations.assert()
  })
  while (time.millis < faultTimeScale * scenario.faultyMillis) {
    for (; faultTimeScale * (scenario.faults[next]?.atMillis ?? Infinity) <= time.millis; next++) {
      yield* Effect.forkChild(faults.inject(scenario.faults[next]!))
    }
    for (const host of turnObserver.takeElected()) {
      yield* Effect.forkChild(faults.elected(host, turnObserver.elections === 1))
    }
    yield* advance()
  }
  harness.operator.end()
  yield* harness.administrator.end
  yield* cluster.heal()
  harness.links.isPerfect = true
  harness.close()
  yield* recover(harness, scenario, clients, time, advance)
  Object.assign(stats, {
    commits: harness.oracle.length,
    grants: harness.oracle.grants,
    elections: turnObserver.elections,
    matchingHashes: turnObserver.comparisons.matches
  })
  Object.assign(stats, {
    crashes: cluster.crashes,
    kills: cluster.kills,
    brokenDisks: cluster.brokenDisks,
    cuts: faults.cuts
  })
  Object.assign(stats, { lostDisks: cluster.lostDisks, corruptDisks: cluster.corruptDisks })
  Object.assign(stats, { diskFaults: faults.diskFaults, clockSteps: faults.clockSteps })
  Object.assign(stats, { linksEnded: harness.links.ended, clientPartitions: harness.links.clientPartitions })
  stats.recoveryMillis = time.millis - scenario.faultyMillis
  return stats
}))

const stepMillisMax = 10

/**
 * Stretches the fault schedule relative to the core harness, because real clients need quiet periods to acquire locks
 * that they can then lose.
 */
const faultTimeScale = 2

/** The recovery phase: every client must be served and exit, and no session or lock may remain. */
const recover = Effect.fnUntraced(function*(
  { agreement, cluster, oracle, violations }: NodeHarness,
  scenario: Scenario,
  clients: ReadonlyArray<Fiber.Fiber<void>>,
  time: Time,
  advance: () => Effect.Effect<void>
) {
  const healedAt = time.millis
  const millisMax = recoveryMillisMax / slowestRate(scenario)
  const until = Effect.fnUntraced(function*(what: string, isDone: Effect.Effect<boolean>) {
    while (!(yield* isDone)) {
      if (time.millis > healedAt + millisMax) {
        return yield* Effect.die(new Error(`all faults are healed, but ${what}: ${yield* describe(cluster)}`))
      }
      yield* advance()
    }
  })
  yield* until("there is no leader", Effect.map(cluster.leader, (leader) => leader !== undefined))
  yield* until(
    "a client is still waiting",
    Effect.sync(() => clients.every((fiber) => fiber.pollUnsafe() !== undefined))
  )
  for (const fiber of clients) yield* Fiber.join(fiber)
  const ofAll = <A, E>(ask: (node: Running) => Effect.Effect<A, E>) =>
    Effect.suspend(() => Effect.forEach(cluster.up, ask))
  const stale = ofAll(({ locks }) => locks.list({ limit: 1, consistency: "stale" }))
  const sessions = ofAll(({ locks }) => locks.sessions({ limit: 1, consistency: "stale" }))
  yield* until("a lock is held", Effect.map(Effect.orDie(stale), (all) => all.every((page) => page.locks.length === 0)))
  yield* until(
    "a session is still open",
    Effect.map(Effect.orDie(sessions), (all) => all.every((page) => page.sessions.length === 0))
  )
  yield* until("a node is down", Effect.sync(() => cluster.up.length === cluster.hosts.length))
  const behind = Effect.map(
    ofAll(({ node }) => node.status),
    (all) => all.filter(({ lastApplied }) => lastApplied < oracle.length)
  )
  yield* until("a node is behind", Effect.map(behind, (all) => all.length === 0))
  const compared = yield* Effect.forkChild(agreement.compareSnapshots)
  yield* until("a snapshot is not taken", Effect.sync(() => compared.pollUnsafe() !== undefined))
  violations.assert()
})

const describe = ({ hosts }: NodeCluster) =>
  Effect.map(
    Effect.forEach(hosts, ({ id, lastError, running }) =>
      running
        ? Effect.map(running.node.status, ({ lastApplied, leaderId, members, role, term }) =>
          `${id} is ${role} in term ${term}, applied ${lastApplied}, leader ${leaderId}, knows ${
            members.map(({ nodeId, voter }) => `${nodeId}${voter ? "" : " (learner)"}`).join(" ")
          }`)
        : Effect.succeed(`${id} is down, ${lastError}`)),
    (all) =>
      all.join("; ")
  )

const recoveryMillisMax = 30_000
