/**
 * A simulated program that uses the real client library. It repeatedly acquires, holds and releases locks, and also
 * cancels, reads, pauses, or is partitioned. The locks that it considers held are checked against those of other
 * clients and against the committed state.
 */
import { Effect, Option, Scope } from "effect"
import type { Lock } from "../../../src/client/Lock.ts"
import type { LockClient } from "../../../src/client/LockClient.ts"
import { type AcquireSpec, drawAcquire } from "../../../src/sim/core/Workload.ts"
import type { Holding } from "../../../src/sim/MutualExclusionChecker.ts"
import { takesAtOnce } from "../../../src/sim/Scenario.ts"
import { awaitKey } from "./ClientAuth.ts"
import { openClient, routes } from "./ClientTransports.ts"
import type { ProgramContext } from "./NodeHarness.ts"

/** Opens one client after another until the run closes. A closed client must leave no connection and no timer. */
export const runLibraryClient = Effect.fnUntraced(function*(context: ProgramContext) {
  const { grants, host, isClosing, network, recorder, rng, scenario: { clients }, stats, violations } = context
  grants.watch(host.name, clients.ttlMillis)
  yield* awaitKey(context)
  while (!isClosing()) {
    const route = rng.chance(0.3) ? "rpc" : rng.pick(routes)
    const lifeMillis = rng.chance(0.3) ? Infinity : rng.between(1, rng.pick([50, 1_000, 8_000]))
    recorder.note("client", `${host.name} opens a client (${route})`)
    yield* openClient(context, route, clients.ttlMillis).pipe(
      Effect.flatMap((locks) => Effect.timeoutOption(useLocks(context, locks), lifeMillis)),
      Effect.scoped
    )
    yield* Effect.sleep(closeMillisMax)
    stats.closedClients += 1
    const [connections, { timers }] = [network.connectionsOf(host), host.clock]
    if (connections + timers === 0) continue
    violations.report(
      `a closed client is not idle: ${host.name} (${route}) has ${connections} connections and ${timers} timers`
    )
  }
})

const closeMillisMax = 10

const useLocks = Effect.fnUntraced(function*(context: ProgramContext, locks: LockClient["Service"]) {
  const { isClosing, rng, scenario } = context
  for (let visits = 1; !isClosing(); visits++) {
    const params = drawAcquire(rng, scenario, visits)
    if (takesAtOnce(scenario) && rng.chance(0.2)) yield* Effect.ignore(locks.free(params.lock, { within: 0 }))
    yield* rng.chance(0.15) ? readLock(context, locks, params) : acquireAndHold(context, locks, params)
    yield* Effect.sleep(Math.ceil(rng.next() * scenario.clients.thinkMillisMax))
  }
})

/** Occasionally pauses or partitions the client, during or after a hold. */
const injectClientFault = (context: ProgramContext): void => {
  const { host, isClosing, network, recorder, rng, scenario: { clients }, stats, time } = context
  const millis = Math.ceil(rng.next() * 1.8 * clients.ttlMillis)
  if (isClosing() || !rng.chance(clients.pauseRate + 0.2)) return
  const isPause = rng.chance(clients.pauseRate / (clients.pauseRate + 0.2))
  time.after(rng.next() * clients.holdMillisMax, () => {
    recorder.note("client", `${host.name} ${isPause ? "pauses" : "is partitioned"} for ${millis} ms`)
    if (!isPause) return network.partition(host, millis)
    stats.pauses += 1
    return host.clock.pause(millis)
  })
}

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
  yield* context.grants.use(token)
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      holding.isOver = true
      end()
    })
  )
  stats.visits += 1
  if (recorder.isEnabled) recorder.note("grant", `${name} acquires ${params.lock} with token ${token}`)
  // Some clients hold the lock for much longer than the TTL, unless it is force-released.
  const isLong = !isClosing() && rng.chance(0.3)
  injectClientFault(context)
  yield* Effect.sleep(Math.ceil(rng.next() * (isLong ? 2.5 * clients.ttlMillis : clients.holdMillisMax)))
  if (until() === 0) stats.losses += 1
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
