/**
 * Divides 256 partitions among workers in all four languages, on three nodes, and prints the time to balance after each
 * change. `--short` runs five workers. The nightly tier adds twelve workers, an outage, work that does not stop, a
 * control without the partitions' locks, and a large fleet.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Context, Duration, Effect, Layer } from "effect"
import * as Toolchains from "../../support/adapters/Toolchains.ts"
import { addressesOf, settled } from "../../support/Cluster.ts"
import { has } from "../../support/Prerequisite.ts"
import { runIn } from "../../support/Process.ts"
import { launcher } from "../../support/Program.ts"
import { commitOf } from "../../support/Release.ts"
import type { TestNode } from "../../support/TestNode.ts"
import { until, untilTrue } from "../../support/Until.ts"
import { oneNode, threeNodes } from "../Clusters.ts"
import { nightly } from "../Options.ts"
import { build, type Commands, languages, type Program, recipeRelease } from "./Consumers.ts"
import { Fleet, partitions, type Worker } from "./Fleet.ts"
import { hundredWorkers } from "./Scale.ts"

class Programs extends Context.Service<Programs, Commands>()("test/partitions/Programs") {}

/** Applies a change, waits until the fleet is balanced, and returns how many partitions have started meanwhile. */
const change = Effect.fnUntraced(function*<E, R>(fleet: Fleet, title: string, action: Effect.Effect<unknown, E, R>) {
  const before = fleet.history().starts.length
  const [time] = yield* Effect.timed(Effect.andThen(action, fleet.untilBalanced()))
  const [seconds, moves] = [Duration.toSeconds(time).toFixed(1), fleet.history().starts.length - before]
  console.log(`${title}: ${fleet.workers.length} workers are balanced after ${seconds} s and ${moves} moves`)
  return moves
})

const launchAll = (fleet: Fleet, programs: ReadonlyArray<Program>, options?: { readonly isBroken: boolean }) =>
  Effect.forEach(programs, (program) => fleet.launch(program, options))

const assertStopped = Effect.fnUntraced(function*(fleet: Fleet, worker: Worker, javaCode = 143) {
  assert.strictEqual((yield* worker.ended).code, worker.program === "Java" ? javaCode : 0, worker.stderr())
  assert.isEmpty(fleet.workOf(worker))
})

const terminate = Effect.fnUntraced(function*(fleet: Fleet, worker: Worker, signal: "SIGINT" | "SIGTERM") {
  const tokens = new Set(fleet.workOf(worker).map(({ token }) => token))
  yield* fleet.signal(worker, signal)
  yield* assertStopped(fleet, worker, signal === "SIGINT" ? 130 : 143)
  const held = (yield* fleet.locks()).flatMap(({ holders }) => holders.filter(({ token }) => tokens.has(token)))
  assert.isEmpty(held, `${worker.name} has left its locks to expire`)
})

/** Replaces two workers of the recipe. Both kinds run side by side, and every partition keeps being served. */
const startFromRecipe = Effect.fnUntraced(function*(programs: ReadonlyArray<Program>) {
  const fleet = yield* Fleet.make((yield* threeNodes("current", 2_000)).nodes, yield* Programs)
  yield* change(fleet, "the recipe starts", launchAll(fleet, ["recipe", "recipe"]))
  const [first, second] = fleet.workers
  const [pioneer] = yield* launchAll(fleet, programs.slice(0, 1))
  const isQueued = (locks: ReadonlyArray<{ queueLength: number }>) => locks.every(({ queueLength }) => queueLength > 0)
  yield* until("the call waits for all partitions", Effect.map(fleet.locks(), (locks) => isQueued(locks) || null))
  yield* terminate(fleet, first!, "SIGTERM")
  yield* untilTrue(() => [second!, pioneer!].every((worker) => fleet.workOf(worker).length === partitions / 2))
  const rest = Effect.andThen(launchAll(fleet, programs.slice(1)), terminate(fleet, second!, "SIGTERM"))
  yield* change(fleet, "the call replaces the recipe", rest)
  return fleet
})

/** The assignment usually moves fewer than 10 more than it must. An assignment by remainder would move most. */
const extraMovesMax = 32

/** Starts `surge` new workers at a time, and then stops as many old ones. */
const rollingDeployment = Effect.fnUntraced(function*(fleet: Fleet, surge: number) {
  const movesMax = Math.ceil(partitions / (fleet.workers.length + 1)) + extraMovesMax
  for (const old = fleet.workers.slice(); old.length > 0;) {
    const batch = old.splice(0, surge)
    const programs = batch.map(({ program }) => program)
    assert.isAtMost(yield* change(fleet, `${programs.join(", ")} start`, launchAll(fleet, programs)), surge * movesMax)
    for (const worker of batch) {
      assert.isAtMost(yield* change(fleet, `SIGINT to ${worker.name}`, terminate(fleet, worker, "SIGINT")), movesMax)
    }
  }
})

const countFailures = ({ stderr }: Worker): number => stderr().split("injected").length - 1

/** A quarter of the partitions fail everywhere, long enough to suspend a worker that counted them wrongly. */
const failingPartitions = Effect.fnUntraced(function*(fleet: Fleet) {
  const before = fleet.history().starts.length
  const starts = () => fleet.history().starts.slice(before)
  const fail = fleet.whileWorkIs("failing", untilTrue(() => starts().length >= 2 * partitions / 4))
  yield* change(fleet, "a quarter of the partitions fail", fail)
  assert.isEmpty(starts().filter((partition) => partition % 4 !== 0))
  assert.isEmpty(fleet.workers.filter((worker) => countFailures(worker) === 0).map(({ name }) => name))
})

const failingWorkers = Effect.fnUntraced(function*(fleet: Fleet, programs: ReadonlyArray<Program>) {
  const healthy = fleet.workers.slice()
  const broken = yield* launchAll(fleet, programs, { isBroken: true })
  const isSuspended = ({ stderr }: Worker) => stderr().includes("gives them up")
  yield* until("the failing workers give up", Effect.sync(() => broken.every(isSuspended) || null), 60_000)
  yield* fleet.untilBalanced(healthy)
  const stop = Effect.forEach(broken, (worker) => terminate(fleet, worker, "SIGTERM"))
  yield* change(fleet, `${programs.length} failing workers stop`, stop)
})

/** One worker is killed after it has joined, and its successors every two seconds. */
const crashLoop = Effect.fnUntraced(function*(fleet: Fleet) {
  const healthy = fleet.workers.slice(0, -1)
  const countServed = () => healthy.flatMap((worker) => fleet.workOf(worker)).length
  let served = partitions
  const loop = Effect.forEach(languages, (program) =>
    Effect.gen(function*() {
      yield* fleet.signal(fleet.workers.at(-1)!, "SIGKILL")
      yield* Effect.andThen(fleet.launch(program), Effect.sleep("2 seconds"))
      served = Math.min(served, countServed())
    }))
  yield* change(fleet, "a crash loop", loop)
  console.log(`During the crash loop, the other workers served at least ${served} partitions`)
  // The departure of the first may be moving a few more partitions.
  assert.isAtLeast(served, partitions - Math.ceil(partitions / fleet.workers.length) - extraMovesMax)
})

const assertListed = Effect.fnUntraced(function*({ nodes, workers }: Fleet) {
  const run = runIn(import.meta.dirname, { HOLDFAST_NODES: addressesOf(nodes).join() })
  const listing = yield* run(process.execPath, launcher, "locks", "orders/", "--limit=10")
  const shares = Array.from(listing.matchAll(/ active +(\d+) /g), ([, share]) => Number(share))
  assert.deepStrictEqual([shares.length, shares.reduce((sum, share) => sum + share, 0)], [workers.length, partitions])
})

const killLeader = Effect.fnUntraced(function*({ nodes }: Fleet) {
  const { leader } = yield* settled(nodes)
  yield* leader.kill("SIGKILL")
})

const outage = Effect.fnUntraced(function*(fleet: Fleet) {
  const running = fleet.nodes.filter(({ isRunning }) => isRunning())
  yield* Effect.forEach(running, (node) => node.kill("SIGKILL"))
  yield* launchAll(fleet, languages)
  yield* Effect.all([untilTrue(() => fleet.history().running.length === 0), Effect.sleep("16 seconds")])
  yield* change(fleet, "an outage ends", Effect.forEach(fleet.nodes, (node) => node.start))
})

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
  // RPC has no counter for each operation. A TypeScript worker renews one session three times per TTL, and its idle
  // watch checks its node every 15 seconds.
  const rpcMax = workers.filter(({ program }) => program === "TypeScript").length *
    (Math.ceil(seconds * 0.3) + Math.ceil(seconds / 15))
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

const fiveWorkers = Effect.gen(function*() {
  const fleet = yield* startFromRecipe(languages)
  yield* assertListed(fleet)
  yield* failingPartitions(fleet)
  yield* rollingDeployment(fleet, languages.length)
  yield* untilOnlyRenewals(fleet, 4)
  yield* failingWorkers(fleet, ["Go", "Java"])
  yield* crashLoop(fleet)
  const crash = Effect.andThen(killLeader(fleet), fleet.signal(fleet.workers[0]!, "SIGKILL"))
  yield* change(fleet, "SIGKILL to the leader node and a worker", crash)
})

const twelveWorkers = Effect.gen(function*() {
  const fleet = yield* startFromRecipe([...languages, ...languages, "TypeScript", "Go"])
  yield* rollingDeployment(fleet, 1)
  // This period includes the message that an idle watch receives every 15 seconds.
  yield* untilOnlyRenewals(fleet, 20)
  yield* failingPartitions(fleet)
  yield* failingWorkers(fleet, languages)
  yield* crashLoop(fleet)
  for (const worker of fleet.workers.slice(0, languages.length)) {
    yield* change(fleet, `SIGKILL to ${worker.name}`, fleet.signal(worker, "SIGKILL"))
  }
  yield* change(fleet, "five start during a failover", Effect.andThen(killLeader(fleet), launchAll(fleet, languages)))
  yield* outage(fleet)
})

const stuckWork = Effect.gen(function*() {
  const fleet = yield* Fleet.make((yield* oneNode("current")).nodes, yield* Programs)
  yield* change(fleet, "start", launchAll(fleet, [...languages, "Go"]))
  const stopping = fleet.workers.slice(0, -1)
  const stuck = stopping.flatMap((worker) => fleet.workOf(worker)).filter(({ partition }) => partition % 4 === 0)
  const assertKeepLocks = Effect.gen(function*() {
    yield* Effect.forEach(stopping, (worker) => fleet.signal(worker, "SIGTERM"))
    yield* Effect.sleep("12 seconds") // Longer than the TTL.
    assert.sameDeepMembers(stopping.flatMap((worker) => fleet.workOf(worker)), stuck)
    yield* untilTrue(() => fleet.history().running.length === partitions)
  })
  yield* fleet.whileWorkIs("stuck", assertKeepLocks)
  yield* change(fleet, "the work stops", Effect.forEach(stopping, (worker) => assertStopped(fleet, worker)))
})

const control = Effect.gen(function*() {
  const commands = yield* build("unprotected")
  for (const language of languages) {
    yield* Effect.scoped(Effect.gen(function*() {
      const fleet = yield* Fleet.make((yield* oneNode("current")).nodes, yield* Programs)
      yield* Effect.andThen(fleet.launch(language), fleet.untilBalanced())
      // The old worker cannot stop in time, however slow the new one is.
      const join = Effect.andThen(
        fleet.launch(language, { commands }),
        Effect.catchDefect(fleet.untilBalanced(), Effect.succeed)
      )
      assert.instanceOf(yield* fleet.whileWorkIs("stuck", join), Error)
      assert.isNotEmpty(fleet.history().overlaps)
    }))
  }
})

const prerequisites = [Toolchains.python, Toolchains.go, Toolchains.java, commitOf(recipeRelease)]

describe.runIf(has(...prerequisites))("Workers that divide partitions", () => {
  layer(Layer.effect(Programs, build("protected")), { excludeTestServices: true })((it) => {
    it.effect("five workers rebalance without overlap after deployments, failures, crashes and a failover", () =>
      fiveWorkers)
    nightly(() => {
      it.effect("twelve workers rebalance without overlap after all of that and an outage", () => twelveWorkers)
      it.effect("100 workers balance 4,096 partitions, and a change moves under three shares", () => hundredWorkers)
      it.effect("after SIGTERM, a partition that does not stop keeps its lock, and the others move", () => stuckWork)
      it.effect("without the partitions' locks, a join gives a partition two workers in each language", () => control)
    })
  })
})
