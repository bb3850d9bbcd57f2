/**
 * A simulated client without a session of its own, as over HTTP. It requests a lock from any node. The node creates an
 * implicit session, renews it while the client waits, and restarts its TTL at the grant. The client measures its lease
 * from before it sent the request.
 */
import { Effect, Exit, Option, Scope } from "effect"
import type { Grant } from "../../../src/api/LockEndpoints.ts"
import { CurrentCaller } from "../../../src/server/access/Caller.ts"
import * as SessionApi from "../../../src/server/locks/SessionApi.ts"
import { type AcquireSpec, drawAcquire, drawTtl, withRunKey } from "../../../src/sim/core/Workload.ts"
import { pickAt } from "../../../src/sim/FaultSchedule.ts"
import type { Holding } from "../../../src/sim/MutualExclusionChecker.ts"
import { isDriftBounded } from "../../../src/sim/Scenario.ts"
import { callerOf } from "./ClientAuth.ts"
import type { ProgramContext } from "./NodeHarness.ts"
import type { Running } from "./NodeHost.ts"

/** Acquires locks until the run closes. */
export const runSessionless = (context: ProgramContext): Effect.Effect<void> =>
  Effect.gen(function*() {
    const { grants, host, isClosing, rng, scenario: { clients } } = context
    grants.watch(host.name, clients.ttlMillis)
    for (let visits = 1; !isClosing(); visits++) {
      yield* Effect.sleep(Math.ceil(rng.next() * clients.thinkMillisMax) + 10)
      const node = pickNode(context)
      if (node === undefined) continue
      const caller = callerOf(context.keyring, context.host)
      const { guard, authenticate } = node.auth
      if (guard !== null && !(yield* authenticate(caller))) continue
      const params = withRunKey(drawAcquire(rng, context.scenario, visits), context.scenario.seed, visits)
      const attempt = acquireAndHold(context, node, params)
      yield* Effect.provideService(attempt, CurrentCaller, caller)
      if (guard !== null) yield* Effect.provideService(useLeakedSession(context, node), CurrentCaller, caller)
    }
  })

const pickNode = ({ cluster: { up }, rng }: ProgramContext): Running | undefined =>
  up.length > 0 ? pickAt(up, rng.next()) : undefined

/** Acquires a lock and holds it. A timeout simulates a client that disconnects. */
const acquireAndHold = Effect.fnUntraced(
  function*(context: ProgramContext, { auth: { locks }, stopped }: Running, params: AcquireSpec) {
    const { host, rng, scenario: { clients }, stats } = context
    const sentAt = yield* realMillis(context)
    const { lock, maxHoldMs: _, ...others } = params
    const request = locks.acquire(lock, {
      ...others,
      ttlMs: clients.ttlMillis,
      label: host.name,
      waitMs: rng.chance(0.3) ? 0 : params.waitMs
    })
    const timeoutMillis = rng.chance(clients.cancelRate) ? rng.next() * clients.waitMillisMax : params.waitMs + 3000
    const response = Effect.raceFirst(Effect.option(request), Effect.as(stopped, Option.none<Grant>()))
    const answer = yield* Effect.timeoutOption(response, Math.ceil(timeoutMillis) + 1)
    if (Option.isNone(answer)) stats.cancellations += 1
    const grant = Option.getOrUndefined(Option.flatten(answer))
    if (grant !== undefined) yield* hold(context, grant, params, sentAt)
  }
)

const hold = Effect.fnUntraced(
  function*(context: ProgramContext, grant: Grant, params: AcquireSpec, sentAt: number) {
    const { recorder, holdings, host, rng, violations, scenario: { clients }, stats } = context
    const lease = { until: deadlineOf(context, sentAt, clients.ttlMillis), ttlMillis: clients.ttlMillis }
    stats.sessionless += 1
    const { key } = yield* CurrentCaller
    if (host.account !== null && key !== null) {
      context.leaked.push({ account: host.account, lock: params.lock, ...grant })
    }
    if (lease.until > (yield* realMillis(context))) {
      const holding: Holding = {
        ...params,
        client: host.name,
        token: grant.token,
        until: () => lease.until,
        isOver: false
      }
      violations.check("mutual exclusion", () => holdings.begin(holding))
      if (recorder.isEnabled) recorder.note("grant", `${host.name} acquires ${params.lock} with token ${grant.token}`)
      const use = yield* Scope.make()
      yield* Scope.provide(context.grants.use(grant.token), use)
      for (let left = rng.next() * 2 * clients.holdMillisMax; left > 0; left -= clients.ttlMillis / 3) {
        yield* Effect.sleep(Math.ceil(Math.min(left, clients.ttlMillis / 3)))
        if (left > clients.ttlMillis / 3) yield* renew(context, grant, lease)
      }
      holding.isOver = true
      yield* Scope.close(use, Exit.void)
    }
    if (rng.chance(clients.vanishRate)) return
    const node = pickNode(context)
    if (node === undefined) return
    const { locks } = node.auth
    const { session, token } = grant
    const over: Effect.Effect<unknown, { readonly _tag: string }> = leavesLockHeld(context, token)
      ? SessionApi.renewAs(locks, { session, ttlMs: clients.ttlMillis, leaves: true })
      : SessionApi.release(locks, params.lock, { session, token, complete: params.runKey !== undefined })
    yield* Effect.timeoutOption(Effect.option(over), 3000)
  }
)

/**
 * Whether the client exits and leaves its lock held. The decision draws no random number, so it does not perturb the
 * run.
 */
const leavesLockHeld = ({ scenario: { clients } }: ProgramContext, token: number): boolean =>
  clients.powerRate > 0 && token % 4 === 0

interface Lease {
  until: number
  /** The shortest TTL that the client has requested, because a request without a response may still apply. */
  ttlMillis: number
}

/** Renews the session. Expiry before the client's local deadline is a violation. */
const renew = Effect.fnUntraced(function*(context: ProgramContext, { session }: Grant, lease: Lease) {
  const node = pickNode(context)
  if (node === undefined) return
  const sentAt = yield* realMillis(context)
  const ttlMs = drawTtl(context.rng, context.scenario.clients)?.ttlMs
  if (ttlMs !== undefined && ttlMs < lease.ttlMillis) {
    lease.ttlMillis = ttlMs
    lease.until = Math.min(lease.until, deadlineOf(context, sentAt, ttlMs))
  }
  const { locks } = node.auth
  const renewed = Effect.exit<unknown, { readonly _tag: string }, never>(
    ttlMs === undefined ? SessionApi.renew(locks, session) : SessionApi.renewAs(locks, { session, ttlMs })
  )
  const answer = Option.getOrUndefined(yield* Effect.timeoutOption(renewed, context.scenario.clients.timeoutMillis))
  if (answer === undefined) return
  if (answer._tag === "Success") lease.until = Math.max(lease.until, deadlineOf(context, sentAt, lease.ttlMillis))
  else if (JSON.stringify(answer.cause).includes("SessionExpired")) {
    const early = lease.until - (yield* realMillis(context))
    // Without revocation notices, a force-release may end the whole session. So may the revocation of the client's
    // account.
    const isGuaranteed = isDriftBounded(context.scenario) && context.scenario.clients.powerRate === 0 &&
      context.host.account === null
    if (early > 0 && isGuaranteed) {
      context.violations.report(`the session of ${context.host.name} ended ${Math.ceil(early)} ms before its deadline`)
    }
    lease.until = 0
  }
})

const realMillis = ({ now }: ProgramContext) => Effect.sync(now)

/** The client's own deadline, in real time. */
const deadlineOf = ({ host }: ProgramContext, sentAt: number, ttlMillis: number): number =>
  sentAt + (0.9 * ttlMillis) / host.clock.rate

export interface LeakedSession extends Pick<Grant, "session" | "token"> {
  readonly account: string
  readonly lock: string
}

interface Impostor extends Pick<ProgramContext, "host" | "rng" | "violations" | "stats"> {
  readonly leaked: ReadonlyArray<LeakedSession>
}

/**
 * Uses another client's session ID, as if leaked from a terminal or a log, with the key of a different account or
 * without a key. The node must treat the session as nonexistent.
 */
const useLeakedSession = (
  { host, leaked, rng, violations, stats }: Impostor,
  { auth: { locks } }: Running
): Effect.Effect<void> => {
  const foreign = leaked.slice(-leakedMax).filter(({ account }) => account !== host.account)
  if (foreign.length === 0) return Effect.void
  const { account, lock, session, token } = pickAt(foreign, rng.next())
  const used: Effect.Effect<unknown, { readonly _tag: string }> = rng.chance(0.5)
    ? SessionApi.renew(locks, session)
    : SessionApi.release(locks, lock, { session, token })
  stats.foreignUses += 1
  const checked = Effect.map(
    used,
    () => violations.report(`sessions: ${host.name} of ${host.account} uses a session of ${account}`)
  )
  return Effect.asVoid(Effect.timeoutOption(Effect.ignore(checked), responseMillisMax))
}

/** How many leaked sessions are tried, because only the most recent ones may still be open. */
const leakedMax = 5

const responseMillisMax = 1000
