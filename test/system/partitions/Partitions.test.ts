/**
 * Runs the recipe that divides 256 partitions among workers in all four languages, on three nodes, and prints the time
 * to balance after each change. `--short` runs four workers. The nightly tier adds twelve workers, an outage, work that
 * does not stop, and a control without exclusive locks.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Context, Duration, Effect, Layer } from "effect"
import * as Toolchains from "../../support/adapters/Toolchains.ts"
import { settled } from "../../support/Cluster.ts"
import { has } from "../../support/Prerequisite.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { until, untilTrue } from "../../support/Until.ts"
import { oneNode, threeNodes, whileDown } from "../Clusters.ts"
import { nightly } from "../Options.ts"
import { build, type Language, languages, prepare } from "./Consumers.ts"
import { Fleet, partitions, type Worker } from "./Fleet.ts"

const makePrograms = Effect.gen(function*() {
  const clients = yield* prepare
  return { clients, commands: yield* build(clients, "protected") }
})

class Programs extends Context.Service<Programs, Effect.Success<typeof makePrograms>>()("test/partitions/Programs") {}

/** Applies a change, waits until the fleet is balanced, and returns how many partitions have started meanwhile. */
const change = Effect.fnUntraced(function*<E, R>(fleet: Fleet, title: string, action: Effect.Effect<unknown, E, R>) {
  const before = fleet.history().starts
  const [time] = yield* Effect.timed(Effect.andThen(action, fleet.untilBalanced()))
  const [seconds, moves] = [Duration.toSeconds(time).toFixed(1), fleet.history().starts - before]
  console.log(`${title}: ${fleet.workers.length} workers are balanced after ${seconds} s and ${moves} moves`)
  return moves
})

const startFleet = Effect.fnUntraced(function*(workersPerLanguage: number) {
  const { nodes } = yield* threeNodes("current", 2_000)
  const fleet = yield* Fleet.make(nodes, (yield* Programs).commands)
  const all = languages.flatMap((language) => Array<Language>(workersPerLanguage).fill(language))
  yield* change(fleet, "start", Effect.forEach(all, (language) => fleet.launch(language)))
  return fleet
})

/** The assignment usually moves fewer than 10 more than it must. An assignment by remainder would move most. */
const extraMovesMax = 32

const assertStopped = Effect.fnUntraced(function*(fleet: Fleet, worker: Worker) {
  assert.strictEqual((yield* worker.ended).code, worker.language === "Java" ? 143 : 0, worker.stderr())
  assert.isEmpty(fleet.workOf(worker))
})

const terminate = Effect.fnUntraced(function*(fleet: Fleet, worker: Worker) {
  const tokens = new Set(fleet.workOf(worker).map(({ token }) => token))
  yield* fleet.signal(worker, "SIGTERM")
  yield* assertStopped(fleet, worker)
  const held = (yield* fleet.locks()).flatMap(({ holders }) => holders.filter(({ token }) => tokens.has(token)))
  assert.isEmpty(held, `${worker.name} has left its locks to expire`)
})

const rollingDeployment = Effect.fnUntraced(function*(fleet: Fleet) {
  const movesMax = Math.ceil(partitions / (fleet.workers.length + 1)) + extraMovesMax
  for (const old of fleet.workers.slice()) {
    assert.isAtMost(yield* change(fleet, `a ${old.language} worker starts`, fleet.launch(old.language)), movesMax)
    assert.isAtMost(yield* change(fleet, `SIGTERM to ${old.name}`, terminate(fleet, old)), movesMax)
  }
})

const killLeader = Effect.fnUntraced(function*({ nodes }: Fleet) {
  const { leader } = yield* settled(nodes)
  yield* leader.kill("SIGKILL")
  return leader
})

const failWork = (fleet: Fleet) =>
  fleet.whileWorkIs("failing", untilTrue(() => fleet.workers.every(({ stderr }) => /injected failure/.test(stderr()))))

const requestCounter = /^holdfast_((?:http_requests|rpc_requests|stream_responses)_total\S*) (\d+)$/gm

/** Sums the counters of all nodes, without this test's own requests for metrics. */
const countRequests = Effect.fnUntraced(function*(nodes: ReadonlyArray<TestNode>) {
  const counts = new Map<string, number>()
  for (const { httpPort } of nodes) {
    const text = yield* Effect.promise(() => fetch(`http://127.0.0.1:${httpPort}/metrics`).then((page) => page.text()))
    for (const [, name = "", count] of text.matchAll(requestCounter)) {
      if (!name.includes("/metrics")) counts.set(name, (counts.get(name) ?? 0) + Number(count))
    }
  }
  return counts
})

/** An election or a late event causes reads, so this waits for one period without them. */
const untilOnlyRenewals = Effect.fnUntraced(function*({ nodes, workers }: Fleet, seconds: number) {
  // RPC has no counter for each operation. A TypeScript worker renews one session three times per TTL.
  const rpcMax = workers.filter(({ language }) => language === "TypeScript").length * Math.ceil(seconds * 0.3 + 1)
  const isExpected = ([name, count]: readonly [string, number]) =>
    name.startsWith("rpc") ? count <= rpcMax : /renew|ping|readyz/.test(name)
  const period = Effect.gen(function*() {
    const before = yield* countRequests(nodes)
    const after = yield* Effect.delay(countRequests(nodes), seconds * 1_000)
    const requests = Array.from(after, ([name, count]) => [name, count - (before.get(name) ?? 0)] as const)
      .filter(([, count]) => count > 0)
    console.log(`The requests of ${workers.length} stable workers in ${seconds} s:\n${requests.join("\n")}`)
    return requests.some(([name]) => /renew/.test(name)) && requests.every(isExpected) || null
  })
  yield* until("the fleet only renews its locks", period, 4 * seconds * 1_000 + 30_000)
})

const fourWorkers = Effect.gen(function*() {
  const fleet = yield* startFleet(1)
  yield* change(fleet, "partitions fail", failWork(fleet))
  yield* rollingDeployment(fleet)
  yield* untilOnlyRenewals(fleet, 4)
  const crash = Effect.andThen(killLeader(fleet), fleet.signal(fleet.workers[0]!, "SIGKILL"))
  yield* change(fleet, "SIGKILL to the leader node and a worker", crash)
})

const twelveWorkers = Effect.gen(function*() {
  const fleet = yield* startFleet(3)
  yield* rollingDeployment(fleet)
  // This period includes the message that an idle watch receives every 15 seconds.
  yield* untilOnlyRenewals(fleet, 20)
  for (const language of languages) {
    const worker = fleet.workers.find((one) => one.language === language)!
    yield* change(fleet, `SIGKILL to ${worker.name}`, fleet.signal(worker, "SIGKILL"))
  }
  const join = Effect.forEach(languages, (language) => fleet.launch(language))
  yield* change(fleet, "four workers start during a failover", Effect.andThen(killLeader(fleet), join))
})

const outage = Effect.gen(function*() {
  const { nodes } = yield* oneNode("current")
  const fleet = yield* Fleet.make(nodes, (yield* Programs).commands)
  const join = Effect.forEach(languages, (language) => fleet.launch(language))
  yield* change(fleet, "start", join)
  yield* whileDown(nodes[0], Effect.andThen(join, untilTrue(() => fleet.history().running.length === 0)))
  yield* change(fleet, "the outage ends", Effect.void)
  assert.lengthOf(fleet.history().running, partitions)
})

const stuckWork = Effect.gen(function*() {
  const fleet = yield* startFleet(1)
  for (const worker of fleet.workers.slice()) {
    yield* change(fleet, `a ${worker.language} worker starts`, fleet.launch(worker.language))
    const stuck = fleet.workOf(worker).filter(({ partition }) => partition % 4 === 0)
    const assertKeepsLocks = Effect.gen(function*() {
      yield* fleet.signal(worker, "SIGTERM")
      yield* Effect.sleep("12 seconds") // Longer than the TTL.
      assert.sameDeepMembers([...fleet.workOf(worker)], stuck)
      yield* untilTrue(() => fleet.history().running.length === partitions)
    })
    yield* fleet.whileWorkIs("stuck", assertKeepsLocks)
    yield* change(fleet, `the work of ${worker.name} stops`, assertStopped(fleet, worker))
  }
})

const control = Effect.gen(function*() {
  const commands = yield* build((yield* Programs).clients, "unprotected")
  for (const language of languages) {
    yield* Effect.scoped(Effect.gen(function*() {
      const fleet = yield* Fleet.make((yield* oneNode("current")).nodes, commands)
      yield* Effect.andThen(fleet.launch(language), fleet.untilBalanced())
      // The old worker cannot stop in time, however slow the new one is.
      const join = Effect.andThen(fleet.launch(language), Effect.catchDefect(fleet.untilBalanced(), Effect.succeed))
      assert.instanceOf(yield* fleet.whileWorkIs("stuck", join), Error)
      assert.isNotEmpty(fleet.history().overlaps)
    }))
  }
})

describe.runIf(has(Toolchains.python, Toolchains.go, Toolchains.java))("The recipe that divides partitions", () => {
  layer(Layer.effect(Programs, makePrograms), { excludeTestServices: true })((it) => {
    it.effect("four workers rebalance without overlap after failed work, a deployment, a crash and a failover", () =>
      fourWorkers)
    nightly(() => {
      it.effect("twelve workers rebalance without overlap after a deployment, crashes and a failover", () =>
        twelveWorkers)
      it.effect("an outage stops all work and ends no worker, and every partition runs again afterward", () => outage)
      it.effect("after SIGTERM, a partition that does not stop keeps its lock, and the others move", () => stuckWork)
      it.effect("without exclusive locks, a join gives a partition two workers in each language", () => control)
    })
  })
})
