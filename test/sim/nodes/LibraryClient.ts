/**
 * A simulated program that uses the real client library. It repeatedly acquires, holds and releases locks, and also
 * cancels, reads, pauses, or is partitioned. The locks that it considers held are checked against those of other
 * clients and against the committed state.
 */
import { Clock, Context, Effect, Layer, Option, Scope } from "effect"
import { LeaseClock, MachineUptime } from "../../../src/client/LeaseClock.ts"
import type { Lock } from "../../../src/client/Lock.ts"
import { LockClient } from "../../../src/client/LockClient.ts"
import { ClientTransport } from "../../../src/client/transport/ClientTransport.ts"
import { type AcquireSpec, drawAcquire } from "../../../src/sim/core/Workload.ts"
import type { Holding, Holdings } from "../../../src/sim/MutualExclusionChecker.ts"
import type { Rng } from "../../../src/sim/Rng.ts"
import { type Scenario, takesAtOnce } from "../../../src/sim/Scenario.ts"
import type { SimRecorder } from "../../../src/sim/SimRecorder.ts"
import type { Keyring } from "./ClientAuth.ts"
import type { ClientHost, ClientLinks } from "./ClientLinks.ts"
import type { LeaseChecker } from "./LeaseChecker.ts"
import type { NodeStats } from "./NodeStats.ts"
import type { Oracle } from "./Oracle.ts"
import type { ViolationLog } from "./ViolationLog.ts"

export interface ProgramContext {
  readonly host: ClientHost
  readonly scenario: Scenario
  readonly rng: Rng
  readonly keyring: Keyring
  readonly links: ClientLinks
  readonly holdings: Holdings
  readonly leases: LeaseChecker
  readonly oracle: Oracle
  readonly violations: ViolationLog
  readonly recorder: SimRecorder
  readonly stats: NodeStats
  readonly isClosing: () => boolean
  /** Returns the simulation's true time, unaffected by any machine's clock drift. */
  readonly now: () => number
}

/** Uses locks until the run closes, then ends its session. Runs on the client's own clock. */
export const runLibraryClient = (context: ProgramContext): Effect.Effect<void> =>
  Effect.scoped(Effect.gen(function*() {
    const { host, isClosing, keyring, links, rng, scenario: { clients } } = context
    // The program starts once it has its key.
    while (host.account !== null && !keyring.has(host.account) && !isClosing()) yield* Effect.sleep(clients.ttlMillis)
    const layer = LockClient.layer({ ttl: clients.ttlMillis, label: host.name }).pipe(
      Layer.provide([Layer.succeed(ClientTransport, links.transportOf(host)), LeaseClock.layer]),
      Layer.provide(Layer.succeed(MachineUptime, () => 0))
    )
    const locks = Context.get(yield* Effect.orDie(Layer.build(Layer.fresh(layer))), LockClient)
    for (let visits = 1; !isClosing(); visits++) {
      yield* Effect.sleep(Math.ceil(rng.next() * clients.thinkMillisMax))
      const params = drawAcquire(rng, context.scenario, visits)
      if (takesAtOnce(context.scenario) && rng.chance(0.2)) {
        yield* Effect.ignore(locks.free(params.lock, { within: 0 }))
      }
      yield* rng.chance(0.15) ? readLock(context, locks, params) : acquireAndHold(context, locks, params)
    }
  })).pipe(Effect.provideService(Clock.Clock, context.host.clock.clock))

/** Occasionally pauses or partitions the client, during or after a hold. */
const injectClientFault = ({ recorder, host, isClosing, links, rng, scenario: { clients }, stats }: ProgramContext) =>
  Effect.suspend(() => {
    const millis = Math.ceil(rng.next() * 1.8 * clients.ttlMillis)
    if (isClosing() || !rng.chance(clients.pauseRate + 0.2)) return Effect.void
    const isPause = rng.chance(clients.pauseRate / (clients.pauseRate + 0.2))
    const after = Math.ceil(rng.next() * clients.holdMillisMax)
    if (isPause) stats.pauses += 1
    const text = isPause ? "pauses" : "is partitioned"
    const work = isPause ? Effect.sync(() => host.clock.pause(millis)) : links.partition(host, millis)
    const recorded = Effect.sync(() => recorder.note("client", `${host.name} ${text} for ${millis} ms`))
    return Effect.forkChild(Effect.delay(Effect.andThen(recorded, work), after))
  })

const acquireAndHold = (
  context: ProgramContext,
  locks: LockClient["Service"],
  params: AcquireSpec
): Effect.Effect<void> =>
  Effect.scoped(Effect.gen(function*() {
    const { rng, scenario: { clients }, stats } = context
    const options = {
      mode: params.mode,
      permits: params.permits,
      lockDelay: params.lockDelayMs,
      wait: Math.max(1, params.waitMs),
      take: params.take,
      resize: params.resize,
      takeBack: params.takeBackMs,
      ...(params.maxHoldMs === undefined ? {} : { maxHold: Math.max(params.maxHoldMs, 100) })
    }
    const acquire = Effect.option(
      rng.chance(0.2)
        ? locks.tryAcquire(params.lock, options)
        : locks.acquire(params.lock, options)
    )
    const isImpatient = rng.chance(clients.cancelRate)
    const scope = yield* Effect.scope
    const answer = yield* isImpatient
      ? Effect.timeoutOption(Scope.provide(acquire, scope), Math.ceil(rng.next() * clients.waitMillisMax))
      : Effect.asSome(acquire)
    if (Option.isNone(answer)) stats.cancellations += 1
    const lock = Option.getOrUndefined(Option.flatten(answer))
    if (lock !== undefined) yield* hold(context, lock, params)
  }))

const hold = Effect.fnUntraced(function*(context: ProgramContext, lock: Lock, params: AcquireSpec) {
  const { leases, recorder, holdings, host, isClosing, rng, violations, scenario: { clients }, stats } = context
  const { clock: { rate }, name } = host
  const token = Option.getOrUndefined(yield* Effect.option(lock.token))
  if (token === undefined) return
  const until = () => Effect.runSync(lock.state) === "lost" ? 0 : Infinity
  const holding: Holding = { ...params, client: name, token, until, isOver: false }
  violations.check("mutual exclusion", () => holdings.begin(holding))
  const isHeld = () => until() > 0
  const end = leases.begin({ client: name, lock: params.lock, token, ttlMillis: clients.ttlMillis, rate, isHeld })
  stats.visits += 1
  if (recorder.isEnabled) recorder.note("grant", `${name} acquires ${params.lock} with token ${token}`)
  // Some clients hold the lock for much longer than the TTL, unless it is force-released.
  const isLong = !isClosing() && rng.chance(0.3)
  yield* injectClientFault(context)
  yield* Effect.sleep(Math.ceil(rng.next() * (isLong ? 2.5 * clients.ttlMillis : clients.holdMillisMax)))
  if (until() === 0) stats.losses += 1
  holding.isOver = true
  end()
})

const readLock = Effect.fnUntraced(
  function*({ oracle, stats }: ProgramContext, locks: LockClient["Service"], { lock }: AcquireSpec) {
    const since = oracle.length
    const view = Option.getOrUndefined(yield* Effect.option(locks.get(lock)))
    if (view === undefined) return
    stats.reads += 1
    oracle.seen(lock, view, since)
  }
)
