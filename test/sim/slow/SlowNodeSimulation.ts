/**
 * The slow-node harness: three complete nodes with production timeouts and real clients, of which exactly one node is
 * slow. In addition to the invariants of the node harness, no holder may lose its lock, grants must continue, and the
 * cluster must move leadership away from the slow node and name the cause.
 */
import { Clock, Context, Effect, Layer, Random } from "effect"
import { TestClock } from "effect/testing"
import { LeaseClock, MachineUptime } from "../../../src/client/LeaseClock.ts"
import { LockClient } from "../../../src/client/LockClient.ts"
import { ClientTransport } from "../../../src/client/transport/ClientTransport.ts"
import { unpacedMax } from "../../../src/node/requests/RenewalBatcher.ts"
import { defaultSettings } from "../../../src/raft/RaftState.ts"
import { Rng } from "../../../src/sim/Rng.ts"
import { clockSpreadMax, draw, drawRate, production, type Scenario } from "../../../src/sim/Scenario.ts"
import type { SimRecorder } from "../../../src/sim/SimRecorder.ts"
import { type NodeHarness, setUp } from "../nodes/NodeHarness.ts"
import type { NodeHost } from "../nodes/NodeHost.ts"
import { inVirtualTime, type Time } from "../nodes/NodeSimulation.ts"
import { drawWallOff, SimClock } from "../nodes/SimClock.ts"
import { SlowClientLinks } from "./SlowClientLinks.ts"
import { type SlowFault, slowFaults, stepMillis } from "./SlowFaults.ts"

/** The holders start within the first part of the healthy phase, so that their renewals are spread out. */
const holderTtlsMillis = [5_000, 5_000, 5_000, 5_000, 10_000, 10_000, 15_000, 15_000]
const holderStartMillisMax = 3_000
const workers = 2
const workerPauseMillis = 250

const healthyMillis = 5_000
const faultMillis = 20_000
const recoveryMillis = 5_000
const adaptMillis = 15_000
const gapMillisMax = 2_000

/** A healthy cluster of three. The node harness uses neither accounts nor compatibility ports with this seed. */
const healthyScenario = (seed: number): Scenario => ({
  ...draw(seed),
  seed: 4 * seed,
  voters: 3,
  learners: 0,
  changeMillis: 0,
  settings: defaultSettings,
  timings: production,
  unpacedMax,
  delayMillisMax: 4,
  syncMillisMax: 3,
  snapshotMillis: 0,
  installCrashRate: 0,
  moveRate: 0,
  clockSpread: clockSpreadMax,
  faults: []
})

/** Uses only the scenario's seed. Consecutive seeds apply each kind of fault to the leader and to a follower. */
export const simulateSlowNode = inVirtualTime(Effect.fnUntraced(function*({ seed }, time, recorder) {
  const scenario = healthyScenario(seed)
  const harness = yield* setUp(scenario, recorder)
  const { cluster, links, oracle, turnObserver } = harness
  links.isPerfect = true
  const clientLinks = new SlowClientLinks(cluster.hosts, yield* Clock.Clock)
  const run: Run = { harness, scenario, clientLinks, recorder, time, rng: new Rng(seed), holders: 0, grantedAt: 0 }
  yield* cluster.repairAll()
  for (const host of cluster.hosts) yield* cluster.start(host)
  for (const [at, ttl] of holderTtlsMillis.entries()) yield* startClient(run, `holder${at + 1}`, ttl, hold)
  for (let at = 1; at <= workers; at++) yield* startClient(run, `worker${at}`, 15_000, work)
  yield* advance(run, healthyMillis)
  const leader = yield* cluster.leader
  if (leader === undefined || run.holders < holderTtlsMillis.length) {
    throw new Error("the healthy cluster did not start")
  }
  const host = seed % 2 === 1 ? leader : run.rng.pick(cluster.hosts.filter((other) => other !== leader))
  const fault = slowFaults[Math.floor((seed - 1) / 2) % slowFaults.length]!(run.rng.fork())
  const description = `${host.id}, ${host === leader ? "the leader" : "a follower"}, is slow: ${fault.description}`
  recorder.note("pause", description, host.at)
  yield* Effect.catchDefect(
    slowDown(run, host, fault),
    (defect) => Effect.die(new Error(`${defect instanceof Error ? defect.message : defect} (${description})`))
  )
  return { grants: oracle.grants, elections: turnObserver.elections, simulatedMillis: time.millis }
}))

interface Run {
  readonly harness: NodeHarness
  readonly scenario: Scenario
  readonly clientLinks: SlowClientLinks
  readonly recorder: SimRecorder
  readonly time: Time
  readonly rng: Rng
  /** The number of holders that have acquired their locks. */
  holders: number
  /** The time of the latest grant to a worker. */
  grantedAt: number
}

const advance = Effect.fnUntraced(function*({ harness, time }: Run, millis: number) {
  for (const until = time.millis + millis; time.millis < until;) {
    time.millis += stepMillis
    yield* TestClock.adjust(stepMillis)
    harness.leases.check()
    harness.agreement.check()
    harness.violations.assert()
  }
})

const slowDown = Effect.fnUntraced(function*(run: Run, host: NodeHost, fault: SlowFault) {
  const { clientLinks, harness: { cluster }, recorder, time } = run
  const peers = cluster.hosts.filter((other) => other !== host)
  const delayLinks = (oneWayMillis: () => number) => {
    clientLinks.delay(host, oneWayMillis)
    return Effect.forEach(peers, ({ id }) => cluster.network.delay(host.id, id, oneWayMillis()), { discard: true })
  }
  let [gapMillis, isDiagnosed, staysLeader] = [0, false, false]
  for (let elapsedMillis = 0; elapsedMillis < faultMillis; elapsedMillis += stepMillis) {
    yield* fault.step({ host, elapsedMillis, remainingMillis: faultMillis - elapsedMillis, delayLinks })
    yield* advance(run, stepMillis)
    gapMillis = Math.max(gapMillis, Math.min(elapsedMillis, time.millis - run.grantedAt))
    if (elapsedMillis < adaptMillis && elapsedMillis % 250 === 0) {
      isDiagnosed ||= yield* namesCause(peers[0]!, host, fault)
    }
    if (elapsedMillis === adaptMillis) staysLeader = (yield* cluster.leader) === host
  }
  recorder.note("heal", `${host.id} recovers`, host.at)
  host.disk.stall(0)
  yield* delayLinks(() => 0)
  yield* advance(run, recoveryMillis)
  // These come last, so that they do not mask a lost lock.
  if (gapMillis > gapMillisMax) throw new Error(`no lock was granted for ${gapMillis} ms`)
  if (staysLeader) throw new Error(`the slow node is leader after ${adaptMillis} ms`)
  if (!isDiagnosed) throw new Error(`the cause is not named within ${adaptMillis} ms`)
})

const namesCause = (observer: NodeHost, { id }: NodeHost, fault: SlowFault): Effect.Effect<boolean> =>
  Effect.map(
    observer.running!.node.status,
    ({ diagnoses }) => diagnoses.some(({ cause, nodeId, peer }) => cause === fault.cause && [nodeId, peer].includes(id))
  )

type Program = (run: Run, locks: LockClient["Service"], name: string) => Effect.Effect<unknown, { message: string }>

/** Starts a program that has the real client library and its own clock. It violates the invariant if it fails. */
const startClient = Effect.fnUntraced(function*(run: Run, name: string, ttl: number, program: Program) {
  const { clientLinks, harness: { cluster, links, violations }, rng, scenario } = run
  const clock = new SimClock(yield* Clock.Clock, drawRate(scenario, rng), drawWallOff(rng))
  const transport = clientLinks.wrap(links.transportOf({ name, clock, account: null, isPartitioned: false }))
  const nodes = yield* Random.shuffle(transport.nodes)
  const layer = LockClient.layer({ ttl, label: name }).pipe(
    Layer.provide([Layer.succeed(ClientTransport, { ...transport, nodes }), LeaseClock.layer]),
    Layer.provide(Layer.succeed(MachineUptime, () => 0))
  )
  yield* cluster.background(
    Effect.orDie(Layer.build(Layer.fresh(layer))).pipe(
      Effect.flatMap((context) => program(run, Context.get(context, LockClient), name)),
      Effect.scoped,
      Effect.delay(rng.between(0, holderStartMillisMax)),
      Effect.catch(({ message }) => Effect.sync(() => violations.report(`${name}, TTL ${ttl} ms: ${message}`))),
      Effect.asVoid,
      Effect.provideService(Clock.Clock, clock.clock)
    )
  )
})

const hold: Program = Effect.fnUntraced(function*(run, locks, name) {
  const lock = yield* locks.acquire(name)
  run.holders += 1
  return yield* Effect.mapError(lock.lost, ({ message }) => ({ message: `a healthy holder lost its lock: ${message}` }))
}, Effect.scoped)

/** Starts an acquire at every interval, even if earlier ones are pending. */
const work: Program = Effect.fnUntraced(function*(run, locks, name) {
  const granted = Effect.sync(() => {
    run.grantedAt = run.time.millis
  })
  for (let count = 1;; count++) {
    yield* Effect.forkChild(Effect.scoped(Effect.andThen(locks.acquire(`${name}/${count}`), granted)))
    yield* Effect.sleep(workerPauseMillis)
  }
})
