/**
 * The programs of the runs that check liveness. They have no faults of their own, so a
 * faulty minority must not harm them.
 */
import { Effect } from "effect"
import type { LockClient } from "../../../src/client/LockClient.ts"
import { CurrentCaller } from "../../../src/server/access/Caller.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { awaitKey, callerOf } from "./ClientAuth.ts"
import { openClient, type Route } from "./ClientTransports.ts"
import type { ProgramContext } from "./NodeHarness.ts"
import type { NodeHost } from "./NodeHost.ts"
import { healthyMillis } from "./NodeScenario.ts"

const contended = "contended"
const waitMillis = 60_000

/**
 * Holds one lock for the whole run, and meanwhile competes with the other holders for a second lock. An idle holder
 * does not compete, so only its renewals can reveal a slow node.
 */
export const runHolder = (route: Route, ttl: number, isIdle = false) =>
  Effect.fnUntraced(function*(context: ProgramContext) {
    const { grants, host: { hasFaultyBalancer, name }, isClosing, now, rng, scenario, violations } = context
    grants.watch(name, hasFaultyBalancer ? ttl : 0)
    const locks = yield* start(context, route, ttl)
    const own = yield* Effect.eventually(Effect.delay(acquire(context, locks, name), 10))
    if (!hasFaultyBalancer && now() > healthyMillis) violations.report(`${name} has no lock before the first fault`)
    if (!hasFaultyBalancer && scenario.faults.every(({ kind }) => kind !== "outage")) {
      const report = ({ message }: Error) => violations.report(`a healthy holder lost its lock: ${route}, ${message}`)
      yield* Effect.forkScoped(Effect.map(Effect.flip(own.lost), report))
    }
    if (isIdle) yield* Effect.repeat(Effect.sleep(100), { until: isClosing })
    while (!isClosing()) {
      yield* acquire(context, locks, contended).pipe(
        Effect.timeout(rng.chance(hasFaultyBalancer ? 0.8 : 0.3) ? rng.between(10, 500) : waitMillis),
        Effect.flatMap(() => Effect.sleep(isClosing() ? 0 : rng.between(50, 600))),
        Effect.scoped,
        Effect.ignore
      )
      yield* Effect.sleep(rng.between(10, 200))
    }
  }, Effect.scoped)

/** Competes for the same lock through one node, without a library that could leave the node, as `curl` would. */
export const runWaiter = (node: NodeHost) =>
  Effect.fnUntraced(function*(context: ProgramContext) {
    const { grants, host, isClosing, keyring } = context
    const options = { owner: "", mode: "exclusive", permits: 1, lockDelayMs: 0 } as const
    const request = { ...options, waitMs: waitMillis, ttlMs: 1_500, label: host.name }
    grants.watch(host.name, request.ttlMs)
    yield* awaitKey(context)
    while (!isClosing()) {
      yield* Effect.sleep(100)
      if (node.running === undefined) continue
      const { auth: { locks }, stopped } = node.running
      yield* locks.acquire(contended, request).pipe(
        Effect.tap(({ token }) => Effect.scoped(Effect.andThen(grants.use(token), Effect.sleep(20)))),
        Effect.flatMap(({ session, token }) => SessionApi.release(locks, contended, { session, token })),
        Effect.provideService(CurrentCaller, callerOf(keyring, host)),
        Effect.raceFirst(stopped),
        Effect.ignore
      )
    }
  })

/** Starts an acquire four times per second, even if earlier ones are pending. */
export const runWorker = (route: Route) =>
  Effect.fnUntraced(function*(context: ProgramContext) {
    const { grants, host: { name }, isClosing, now } = context
    grants.watch(name, 0)
    const locks = yield* start(context, route, 15_000)
    for (let count = 1; !isClosing(); count++) {
      const granted = Effect.map(acquire(context, locks, `${name}/${count}`), () => grants.grantedAt = now())
      yield* Effect.forkScoped(Effect.scoped(granted))
      yield* Effect.sleep(250)
    }
  }, Effect.scoped)

/** The programs start at different times, so that their renewals are spread out. */
const start = Effect.fnUntraced(function*(context: ProgramContext, route: Route, ttl: number) {
  yield* Effect.sleep(context.rng.between(0, 0.75 * healthyMillis))
  yield* awaitKey(context)
  return yield* openClient(context, route, ttl)
})

const acquire = ({ grants }: ProgramContext, locks: LockClient["Service"], name: string) =>
  Effect.tap(
    locks.acquire(name, { wait: waitMillis }),
    (lock) => Effect.flatMap(lock.token, (token) => grants.use(token))
  )
