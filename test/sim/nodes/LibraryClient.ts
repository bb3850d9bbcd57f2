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
import { drawWish, type SimWish } from "../../../src/sim/core/SimWish.ts"
import type { Holding, Holdings } from "../../../src/sim/Holdings.ts"
import type { Rng } from "../../../src/sim/Rng.ts"
import { type Scenario, takesAtOnce } from "../../../src/sim/Scenario.ts"
import type { SimChronicle } from "../../../src/sim/SimChronicle.ts"
import type { Keyring } from "./ClientAuth.ts"
import type { ClientHost, ClientLinks } from "./ClientLinks.ts"
import type { Beliefs } from "./LeaseChecker.ts"
import type { NodeRules } from "./NodeRules.ts"
import type { NodeTally } from "./NodeTally.ts"
import type { Oracle } from "./Oracle.ts"

export interface VisitorContext {
  readonly host: ClientHost
  readonly scenario: Scenario
  readonly rng: Rng
  readonly keyring: Keyring
  readonly links: ClientLinks
  readonly holdings: Holdings
  readonly beliefs: Beliefs
  readonly oracle: Oracle
  readonly rules: NodeRules
  readonly chronicle: SimChronicle
  readonly tally: NodeTally
  readonly isClosing: () => boolean
  /** Real time. */
  readonly now: () => number
}

/** Uses locks until the run closes, then ends its session. Runs on the client's own clock. */
export const visit = (context: VisitorContext): Effect.Effect<void> =>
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
      const wish = drawWish(rng, context.scenario, visits)
      if (takesAtOnce(context.scenario) && rng.chance(0.2)) {
        yield* Effect.ignore(locks.free(wish.lock, { within: 0 }))
      }
      yield* rng.chance(0.15) ? look(context, locks, wish) : enter(context, locks, wish)
    }
  })).pipe(Effect.provideService(Clock.Clock, context.host.clock.clock))

/** Occasionally pauses or partitions the client, during or after a hold. */
const suffer = ({ chronicle, host, isClosing, links, rng, scenario: { clients }, tally }: VisitorContext) =>
  Effect.suspend(() => {
    const millis = Math.ceil(rng.next() * 1.8 * clients.ttlMillis)
    if (isClosing() || !rng.chance(clients.pauseRate + 0.2)) return Effect.void
    const isPause = rng.chance(clients.pauseRate / (clients.pauseRate + 0.2))
    const after = Math.ceil(rng.next() * clients.holdMillisMax)
    if (isPause) tally.pauses += 1
    const words = isPause ? "pauses" : "is partitioned"
    const work = isPause ? Effect.sync(() => host.clock.standStill(millis)) : links.cutOff(host, millis)
    const told = Effect.sync(() => chronicle.note("client", `${host.name} ${words} for ${millis} ms`))
    return Effect.forkChild(Effect.delay(Effect.andThen(told, work), after))
  })

const enter = (context: VisitorContext, locks: LockClient["Service"], wish: SimWish): Effect.Effect<void> =>
  Effect.scoped(Effect.gen(function*() {
    const { rng, scenario: { clients }, tally } = context
    const options = {
      mode: wish.mode,
      permits: wish.permits,
      lockDelay: wish.lockDelayMs,
      wait: Math.max(1, wish.waitMs),
      take: wish.take,
      resize: wish.resize,
      takeBack: wish.takeBackMs,
      ...(wish.maxHoldMs === undefined ? {} : { maxHold: Math.max(wish.maxHoldMs, 100) })
    }
    const acquire = Effect.option(
      rng.chance(0.2)
        ? locks.tryAcquire(wish.lock, options)
        : locks.acquire(wish.lock, options)
    )
    const isImpatient = rng.chance(clients.cancelRate)
    const scope = yield* Effect.scope
    const answer = yield* isImpatient
      ? Effect.timeoutOption(Scope.provide(acquire, scope), Math.ceil(rng.next() * clients.waitMillisMax))
      : Effect.asSome(acquire)
    if (Option.isNone(answer)) tally.hangUps += 1
    const lock = Option.getOrUndefined(Option.flatten(answer))
    if (lock !== undefined) yield* hold(context, lock, wish)
  }))

const hold = Effect.fnUntraced(function*(context: VisitorContext, lock: Lock, wish: SimWish) {
  const { beliefs, chronicle, holdings, host, isClosing, rng, rules, scenario: { clients }, tally } = context
  const { clock: { rate }, name } = host
  const token = Option.getOrUndefined(yield* Effect.option(lock.token))
  if (token === undefined) return
  const until = () => Effect.runSync(lock.state) === "lost" ? 0 : Infinity
  const holding: Holding = { ...wish, client: name, token, until, isOver: false }
  rules.check("mutual exclusion", () => holdings.begin(holding))
  const isHeld = () => until() > 0
  const end = beliefs.begin({ client: name, lock: wish.lock, token, ttlMillis: clients.ttlMillis, rate, isHeld })
  tally.visits += 1
  if (chronicle.isKept) chronicle.note("grant", `${name} acquires ${wish.lock} with token ${token}`)
  // Some clients hold the lock for much longer than the TTL, unless it is force-released.
  const isLong = !isClosing() && rng.chance(0.3)
  yield* suffer(context)
  yield* Effect.sleep(Math.ceil(rng.next() * (isLong ? 2.5 * clients.ttlMillis : clients.holdMillisMax)))
  if (until() === 0) tally.losses += 1
  holding.isOver = true
  end()
})

const look = Effect.fnUntraced(
  function*({ oracle, tally }: VisitorContext, locks: LockClient["Service"], { lock }: SimWish) {
    const since = oracle.length
    const view = Option.getOrUndefined(yield* Effect.option(locks.get(lock)))
    if (view === undefined) return
    tally.looks += 1
    oracle.seen(lock, view, since)
  }
)
