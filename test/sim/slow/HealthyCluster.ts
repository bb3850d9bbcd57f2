/**
 * The starting point of the harnesses that inject a single fault: complete nodes with production timeouts, holders that
 * must never lose their locks, and workers that acquire locks at a steady rate.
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
import type { Time } from "../nodes/NodeSimulation.ts"
import { drawWallOff, SimClock } from "../nodes/SimClock.ts"
import { SlowClientLinks } from "./SlowClientLinks.ts"
import { stepMillis } from "./SlowFaults.ts"

/** The holders start within the first part of the healthy phase, so that their renewals are spread out. */
const holderTtlsMillis = [5_000, 5_000, 5_000, 5_000, 10_000, 10_000, 15_000, 15_000]
const holderStartMillisMax = 3_000
const workers = 2
const workerPauseMillis = 250

const healthyMillis = 5_000

/** A healthy cluster of three. The node harness uses neither accounts nor compatibility ports with this seed. */
export const healthyScenario = (seed: number): Scenario => ({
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

export interface Run {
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

export const advance = Effect.fnUntraced(function*({ harness, time }: Run, millis: number) {
  for (const until = time.millis + millis; time.millis < until;) {
    time.millis += stepMillis
    yield* TestClock.adjust(stepMillis)
    harness.leases.check()
    harness.agreement.check()
    harness.violations.assert()
  }
})

/** Starts the nodes and, unless the cluster is to stay idle, the clients. Returns when every holder has its lock. */
export const startCluster = Effect.fnUntraced(
  function*(scenario: Scenario, seed: number, time: Time, recorder: SimRecorder, isIdle = false) {
    const harness = yield* setUp(scenario, recorder)
    const { cluster, links } = harness
    links.isPerfect = true
    const clientLinks = new SlowClientLinks(cluster.hosts, yield* Clock.Clock)
    const run: Run = { harness, scenario, clientLinks, recorder, time, rng: new Rng(seed), holders: 0, grantedAt: 0 }
    yield* cluster.repairAll()
    for (const host of cluster.hosts) yield* cluster.start(host)
    const ttlsMillis = isIdle ? [] : holderTtlsMillis
    for (const [at, ttl] of ttlsMillis.entries()) yield* startClient(run, `holder${at + 1}`, ttl, hold)
    for (let at = 1; at <= (isIdle ? 0 : workers); at++) yield* startClient(run, `worker${at}`, 15_000, work)
    yield* advance(run, healthyMillis)
    const leader = yield* cluster.leader
    if (leader === undefined || run.holders < ttlsMillis.length) {
      throw new Error("the healthy cluster did not start")
    }
    return { leader, run }
  }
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
