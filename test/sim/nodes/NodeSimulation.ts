/**
 * The node harness: one run of complete nodes and real clients, under the same scenarios as the core harness. All
 * production layers are used except the network and the disk, and time is controlled by the `TestClock`.
 *
 * A run is deterministic: the same scenario always produces the same run.
 */
import { Deferred, Effect, Fiber, Logger, Random, type Scope } from "effect"
import { TestClock } from "effect/testing"
import { Network } from "../../../src/node/transport/Network.ts"
import { type Scenario, slowestRate } from "../../../src/sim/Scenario.ts"
import { type SimChronicle, unread } from "../../../src/sim/SimChronicle.ts"
import { Violation } from "../../../src/sim/Violation.ts"
import { runMutex } from "./EtcdProgram.ts"
import { visit } from "./LibraryClient.ts"
import type { NodeCluster } from "./NodeCluster.ts"
import type { Running } from "./NodeHost.ts"
import type { NodeTally } from "./NodeTally.ts"
import { runPolling, runProgram } from "./RedisProgram.ts"
import { walkIn } from "./SessionlessClient.ts"
import { setUp, type Stage } from "./Stage.ts"

/** Runs a scenario, and fails with the first violation. */
export const simulateNodes = (
  scenario: Scenario,
  chronicle: (now: () => number) => SimChronicle = () => unread
): Effect.Effect<NodeTally, Violation> => {
  const time = { millis: 0 }
  return detached(run(scenario, time, chronicle(() => time.millis))).pipe(
    Effect.catchCause((cause) =>
      Effect.fail(new Violation(scenario, time.millis, (cause.reasons[0] as { defect?: unknown })?.defect ?? cause))
    ),
    Effect.provide(Network.layer),
    // Outermost, so that every part of the run uses this clock. It waits for the fibers that it wakes, even on a busy
    // machine; otherwise the run would not be deterministic.
    Effect.provide(TestClock.layer({ warningDelay: "20 seconds" })),
    Effect.provide(Logger.layer([])),
    Random.withSeed(`seed ${scenario.seed}`)
  )
}

/** Does not wait for finalizers: they may wait for a disk, and the clock no longer advances. */
const detached = <A, E, R>(run: Effect.Effect<A, E, R | Scope.Scope>): Effect.Effect<A, E, Exclude<R, Scope.Scope>> =>
  Effect.gen(function*() {
    const outcome = yield* Deferred.make<A, E>()
    const told = Effect.flatMap(Effect.exit(run), (exit) => Deferred.done(outcome, exit))
    yield* Effect.forkDetach(Effect.scoped(told))
    return yield* Deferred.await(outcome)
  })

interface Time {
  millis: number
}

const run = Effect.fnUntraced(function*(scenario: Scenario, time: Time, chronicle: SimChronicle) {
  const stage = yield* setUp(scenario, chronicle)
  const { cluster, faults, rules, tally, turns } = stage
  yield* cluster.repairAll()
  for (const host of cluster.hosts) yield* cluster.start(host)
  const programs = [
    ...stage.visitors.map(visit),
    ...stage.walkIns.map(walkIn),
    ...stage.redisPrograms.map(runProgram),
    ...stage.redisPollers.map(runPolling),
    ...stage.etcdPrograms.map(runMutex)
  ]
  const clients = yield* Effect.forEach(programs, (program) => Effect.forkChild(program))
  let next = 0
  const pass = Effect.fnUntraced(function*() {
    // To hit the first leader during bootstrap, it must be detected before its first message arrives.
    const stepMillis = scenario.huntsLeaders && turns.elections === 0 ? 1 : stepMillisMax
    time.millis += stepMillis
    yield* TestClock.adjust(stepMillis)
    yield* stage.links.meddle
    stage.beliefs.look()
    stage.agreement.look()
    yield* stage.readers.pass(stepMillis)
    yield* stage.operator.pass(stepMillis)
    yield* stage.administrator.pass(stepMillis)
    rules.assert()
  })
  while (time.millis < calm * scenario.faultyMillis) {
    for (; calm * (scenario.faults[next]?.atMillis ?? Infinity) <= time.millis; next++) {
      yield* Effect.forkChild(faults.strike(scenario.faults[next]!))
    }
    for (const host of turns.takeElected()) yield* Effect.forkChild(faults.elected(host, turns.elections === 1))
    yield* pass()
  }
  stage.operator.end()
  yield* stage.administrator.end
  yield* cluster.heal()
  stage.links.isPerfect = true
  stage.close()
  yield* recover(stage, scenario, clients, time, pass)
  Object.assign(tally, { commits: stage.oracle.length, grants: stage.oracle.grants, elections: turns.elections })
  Object.assign(tally, {
    crashes: cluster.crashes,
    kills: cluster.kills,
    brokenDisks: cluster.brokenDisks,
    cuts: faults.cuts
  })
  Object.assign(tally, { lostDisks: cluster.lostDisks, damagedDisks: cluster.damagedDisks })
  Object.assign(tally, { stuckDisks: faults.stuckDisks, clockSteps: faults.clockSteps })
  Object.assign(tally, { linksEnded: stage.links.ended, cutOffs: stage.links.cutOffs })
  tally.recoveryMillis = time.millis - scenario.faultyMillis
  return tally
})

const stepMillisMax = 10

/**
 * Stretches the fault schedule relative to the core harness, because real clients need quiet periods to acquire locks
 * that they can then lose.
 */
const calm = 2

/** The recovery phase: every client must be served and exit, and no session or lock may remain. */
const recover = Effect.fnUntraced(function*(
  { agreement, cluster, oracle, rules }: Stage,
  scenario: Scenario,
  clients: ReadonlyArray<Fiber.Fiber<void>>,
  time: Time,
  pass: () => Effect.Effect<void>
) {
  const healedAt = time.millis
  const millisMax = recoveryMillisMax / slowestRate(scenario)
  const until = Effect.fnUntraced(function*(what: string, isDone: Effect.Effect<boolean>) {
    while (!(yield* isDone)) {
      if (time.millis > healedAt + millisMax) {
        return yield* Effect.die(new Error(`all faults are healed, but ${what}: ${yield* describe(cluster)}`))
      }
      yield* pass()
    }
  })
  yield* until("there is no leader", Effect.map(cluster.leader, (leader) => leader !== undefined))
  yield* until("a client is still waiting", Effect.sync(() => clients.every((fiber) => fiber.pollUnsafe() !== undefined)))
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
  rules.assert()
})

const describe = ({ hosts }: NodeCluster) =>
  Effect.map(
    Effect.forEach(hosts, ({ id, refusal, running }) =>
      running
        ? Effect.map(running.node.status, ({ lastApplied, leaderId, members, role, term }) =>
          `${id} is ${role} in term ${term}, applied ${lastApplied}, leader ${leaderId}, knows ${
            members.map(({ nodeId, voter }) => `${nodeId}${voter ? "" : " (learner)"}`).join(" ")
          }`)
        : Effect.succeed(`${id} is down, ${refusal}`)),
    (all) =>
      all.join("; ")
  )

const recoveryMillisMax = 30_000
