/**
 * One run of whole nodes and real clients: every layer of production except the two that touch the world, under the
 * same scenario that the core runs. The clock moves only when the simulation moves it.
 *
 * The same scenario gives the same run.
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

/** Runs a scenario. Fails with the rule that was broken. */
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
    // Outermost, so that every part of the run reads this clock. It waits for the fibers that it has woken, also on a
    // busy machine: otherwise the same seed would give another run.
    Effect.provide(TestClock.layer({ warningDelay: "20 seconds" })),
    Effect.provide(Logger.layer([])),
    Random.withSeed(`seed ${scenario.seed}`)
  )
}

/** What a run leaves behind may wait for a disk, and the clock does not move any more. So nothing waits for it. */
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
    // A leader that is to be struck while it founds the cluster must be found before its first message arrives.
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
 * Faults come so much later than in the core's drive: real clients need some calm to get anything that they can lose.
 */
const calm = 2

/** Nothing goes wrong any more: every client must be served and leave, and no session or lock may remain. */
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
        return yield* Effect.die(new Error(`all is mended, and yet ${what}: ${yield* describe(cluster)}`))
      }
      yield* pass()
    }
  })
  yield* until("nobody leads", Effect.map(cluster.leader, (leader) => leader !== undefined))
  yield* until("a client waits for ever", Effect.sync(() => clients.every((fiber) => fiber.pollUnsafe() !== undefined)))
  for (const fiber of clients) yield* Fiber.join(fiber)
  const ofAll = <A, E>(ask: (node: Running) => Effect.Effect<A, E>) =>
    Effect.suspend(() => Effect.forEach(cluster.up, ask))
  const stale = ofAll(({ locks }) => locks.list({ limit: 1, consistency: "stale" }))
  const sessions = ofAll(({ locks }) => locks.sessions({ limit: 1, consistency: "stale" }))
  yield* until("a lock is held", Effect.map(Effect.orDie(stale), (all) => all.every((page) => page.locks.length === 0)))
  yield* until(
    "a session lives",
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
