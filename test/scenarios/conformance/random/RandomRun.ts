/**
 * One random run: a client with default settings serves a busy application through a faulty proxy, while its view of
 * its locks is compared with the cluster's. The seed determines the jobs and the faults, but not their interleaving.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import { Rng } from "../../../../src/sim/Rng.ts"
import * as Adapter from "../../../support/adapters/Adapter.ts"
import { nowMillis } from "../../../support/Now.ts"
import { cycle, granted, hold, lossReason } from "../Scenario.ts"
import * as Application from "./Application.ts"
import { Checker, type Sample } from "./Checker.ts"
import { Disruptions } from "./Disruptions.ts"
import * as FaultProxy from "./FaultProxy.ts"
import * as Faults from "./Faults.ts"
import { History } from "./History.ts"
import * as Operator from "./Operator.ts"
import type { Testbed } from "./Testbed.ts"

export interface Options {
  readonly program: Adapter.Program
  readonly transport: Adapter.Transport
  readonly seed: number
  readonly millis: number
  /** The additional time in which a run with low counts starts further cycles of faults. */
  readonly extensionMillis: number
  /** The prefix of the run's lock names, which no other run may use. */
  readonly prefix: string
}

const sampleIntervalMillis = 200

/** A run continues until it has these counts, so that it also tests something on a slow machine. */
const countsMin = {
  "conclusive samples": 300,
  "healthy seconds": 9,
  "released": 30,
  "reentered": 5,
  "cancelled": 1,
  "freed": 1
}

/** A calm phase outlasts the reaction time. Until one has been long, each also outlasts a short lease after that. */
const calmMillis = { short: 4_000, long: 9_000 }

export const lowCounts = (counts: History["counts"]): ReadonlyArray<string> =>
  Object.entries(countsMin).filter(([name, min]) => (counts[name] ?? 0) < min).map(([name]) => name)

/** The healthy time after the last job in which all locks must be free: a minimum hold, and the TTL of its lock. */
const drainMillis = 17_000

/** Returns the counts of samples and results. A violation is a defect. */
export const run = Effect.fnUntraced(
  function*(testbed: Testbed, { extensionMillis, millis, prefix, program, seed, transport }: Options) {
    const [rng, history, disruptions] = [new Rng(seed), new History(), new Disruptions(testbed.pauses)]
    const proxy = yield* FaultProxy.make(testbed, history, rng.fork())
    const adapter = yield* Adapter.start({ ...program, env: Adapter.variablesOf(transport) })
    const client = yield* adapter.open(proxy.urls)
    // The first lock loads code and opens connections.
    yield* disruptions.fault(cycle(client, { name: `warm/${prefix}` }))
    const operator = Operator.make(testbed, history, prefix, rng.fork())
    const [{ backpressure }, scope] = [testbed, yield* Effect.scope]
    const context = { adapter, backpressure, disruptions, history, operator, proxy, rng: rng.fork(), scope }
    const checker = new Checker(history, disruptions, transport)
    const check = disruptions.probe(sample(client, testbed.list(prefix)), sampleIntervalMillis).pipe(
      Effect.tap((taken) => Effect.sync(() => checker.check(taken)))
    )

    let startedAt = nowMillis()
    const countsAt = (time: number) => ({
      ...history.counts,
      "healthy seconds": Math.floor(disruptions.healthyMillis(startedAt, time) / 1_000)
    })
    // A probe in progress can still turn the latest moments into a pause.
    const hasLowCounts = () => lowCounts(countsAt(nowMillis() - 500)).length > 0
    let isOver = false
    const faults = Effect.gen(function*() {
      // Only a stream delivers a revocation before the next renewal. The delay lets all workers start.
      if (transport === "stream") yield* Effect.delay(Faults.revokeAfterFailovers(context, calmMillis.short), 3_500)
      // The minimum duration and counts apply to the cycles alone.
      startedAt = nowMillis()
      history.counts = {}
      let calm = calmMillis.long
      do if (yield* Faults.cycle(context, calm)) calm = calmMillis.short
      while (nowMillis() < startedAt + millis + (hasLowCounts() ? extensionMillis : 0))
      isOver = true
    })
    const parties = Effect.all([
      faults,
      Application.run({ ...context, client, isOver: () => isOver, pauses: testbed.pauses, prefix }, rng.fork()),
      Effect.repeat(operator.contend, { until: () => isOver }),
      Effect.repeat(Effect.delay(operator.revoke(() => true), 1_700), { until: () => isOver })
    ], { concurrency: "unbounded" })
    let doneAt = Infinity
    const checks = Effect.repeat(check, {
      until: ({ locks, startedAt: now }) => {
        const isInTime = disruptions.healthyMillis(doneAt, now) < drainMillis
        assert.ok(isInTime, `locks are held or queued without an owner: ${JSON.stringify(locks)}`)
        return now > doneAt && locks.length === 0
      }
    })
    yield* Effect.all([Effect.map(parties, () => (doneAt = nowMillis())), checks], { concurrency: 2 })
    yield* blockUnderWork(adapter, client, disruptions, `${prefix}blocking`, rng)
    yield* outageUnderWork(client, testbed, context, `${prefix}outage`)
    yield* closeUnderWork(client, testbed.list(prefix), disruptions, `${prefix}closing`, rng)
    return countsAt(doneAt)
  },
  Effect.scoped
)

/** Blocks the event loop at a random age of a lease, and for longer than its TTL. */
const blockUnderWork = Effect.fnUntraced(function*(
  { block }: Adapter.Adapter,
  client: Adapter.Client,
  disruptions: Disruptions,
  name: string,
  rng: Rng
) {
  if (block === undefined) return
  const [startedAt, ttlMs] = [nowMillis(), 6_000]
  const job = yield* hold(client, { name, ttlMs })
  yield* Effect.delay(block(ttlMs + 500), rng.between(0, ttlMs / 3))
  const error = yield* job.finish
  assert.ok(error === null || wasDisturbed(disruptions, startedAt), `synchronous work has ended with ${error}`)
})

const wasDisturbed = (disruptions: Disruptions, since: number): boolean => {
  const now = nowMillis()
  return disruptions.healthyMillis(since, now) < now - since - 500
}

/** An outage outlasts a lease under running work. The next block must not start before that work has ended. */
const outageUnderWork = Effect.fnUntraced(function*(
  client: Adapter.Client,
  testbed: Testbed,
  { disruptions, history, proxy, rng }: Pick<Faults.Context, "disruptions" | "history" | "proxy" | "rng">,
  name: string
) {
  const [startedAt, ttlMs] = [nowMillis(), 6_000]
  const job = yield* hold(client, { name, ttlMs })
  const renew = testbed.send("/v1/sessions/renew", { session: history.sessionByToken.get(job.token) })
  const loss = Effect.tap(lossReason(job), Effect.sleep(rng.between(0, 1_500)))
  const reason = yield* Effect.delay(Faults.outage(proxy, renew, loss), rng.between(0, ttlMs / 3))
  const next = yield* client.run({ name, ttlMs: 60_000 })
  yield* Effect.sleep(ttlMs + 500)
  const [lock] = yield* disruptions.probe(testbed.list(name), sampleIntervalMillis)
  const isKept = reason === "expired" && lock?.holders[0]?.token === job.token
  assert.ok(isKept || wasDisturbed(disruptions, startedAt), "the lock of running work has ended after an outage")
  if (isKept) assert.equal(next.events.poll("granted"), undefined, "two blocks overlap after an outage")
  assert.ok(!(yield* job.isHeld), "a lost lock is held again")
  assert.equal(yield* job.finish, "lock-lost")
  yield* Effect.andThen(granted(next), next.finish)
})

/** Closes the client at a random age of a lease. The lock must outlast that lease, unless the machine has paused. */
const closeUnderWork = Effect.fnUntraced(function*(
  client: Adapter.Client,
  list: Effect.Effect<Sample["locks"]>,
  disruptions: Disruptions,
  name: string,
  rng: Rng
) {
  const [startedAt, ttlMs] = [nowMillis(), 6_000]
  const job = yield* hold(client, { name, ttlMs, ...rng.chance(0.5) && { atLeastMs: 60_000 } })
  yield* Effect.delay(client.close, rng.between(0, ttlMs / 3))
  yield* Effect.sleep(ttlMs + 500)
  const isHeld = (yield* disruptions.probe(list, sampleIntervalMillis)).some(({ holders }) =>
    holders[0]?.token === job.token
  )
  assert.ok(isHeld || wasDisturbed(disruptions, startedAt), "the lock of running work has ended after the close")
  assert.equal(yield* job.finish, "lock-lost")
})

const sample = Effect.fnUntraced(function*(client: Adapter.Client, list: Effect.Effect<Sample["locks"]>) {
  yield* Effect.sleep(sampleIntervalMillis)
  const taken: Sample = {
    startedAt: nowMillis(),
    leases: yield* client.leases,
    leasesReadAt: nowMillis(),
    locks: yield* list,
    locksReadAt: nowMillis(),
    laterLeases: yield* client.leases
  }
  return taken
})
