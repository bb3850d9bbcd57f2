/**
 * One client without a session, as over HTTP. It asks any node for a lock. The node makes a session for it, renews
 * that session while the client waits, and starts its TTL anew at the grant. The client counts its lease from before
 * it asked.
 */
import { Clock, Effect, Option } from "effect"
import type { Grant } from "../../../src/api/Locks.ts"
import { CurrentCaller } from "../../../src/server/access/Caller.ts"
import * as InSession from "../../../src/server/InSession.ts"
import { drawTtl } from "../../../src/sim/core/Powers.ts"
import { drawWish, type SimWish } from "../../../src/sim/core/SimWish.ts"
import { pickAt } from "../../../src/sim/Fault.ts"
import type { Holding } from "../../../src/sim/Holdings.ts"
import { isPunctual } from "../../../src/sim/Scenario.ts"
import { callerOf } from "./ClientAuth.ts"
import type { VisitorContext } from "./LibraryClient.ts"
import type { NodeCluster } from "./NodeCluster.ts"
import type { Running } from "./NodeHost.ts"
import { type Loot, misuse } from "./StolenSession.ts"

export interface WalkInContext extends VisitorContext {
  readonly cluster: NodeCluster
  /** Sessions that were seen by others than their clients. */
  readonly loot: Array<Loot>
}

/** Asks for locks until the run closes. */
export const walkIn = (context: WalkInContext): Effect.Effect<void> =>
  Effect.gen(function*() {
    const { isClosing, rng, scenario: { clients } } = context
    for (let visits = 1; !isClosing(); visits++) {
      yield* Effect.sleep(Math.ceil(rng.next() * clients.thinkMillisMax) + 10)
      const node = someone(context)
      if (node === undefined) continue
      const caller = callerOf(context.keyring, context.host)
      const { guard, letsIn } = node.doorway
      if (guard !== null && !(yield* letsIn(caller))) continue
      const visit = enter(context, node, drawWish(rng, context.scenario, visits))
      yield* Effect.provideService(visit, CurrentCaller, caller)
      if (guard !== null) yield* Effect.provideService(misuse(context, node), CurrentCaller, caller)
    }
  }).pipe(Effect.provideService(Clock.Clock, context.host.clock.clock))

const someone = ({ cluster: { up }, rng }: WalkInContext): Running | undefined =>
  up.length > 0 ? pickAt(up, rng.next()) : undefined

/** A node that crashes gives no answer. A client that hangs up takes its attempt back. */
const enter = Effect.fnUntraced(function*(context: WalkInContext, { doorway: { locks } }: Running, wish: SimWish) {
  const { host, rng, scenario: { clients }, tally } = context
  const sentAt = yield* realMillis(context)
  const { lock, maxHoldMs: _, ...others } = wish
  const asked = locks.acquire(lock, {
    ...others,
    ttlMs: clients.ttlMillis,
    label: host.name,
    waitMs: rng.chance(0.3) ? 0 : wish.waitMs
  })
  const patience = rng.chance(clients.cancelRate) ? rng.next() * clients.waitMillisMax : wish.waitMs + 3000
  const answer = yield* Effect.timeoutOption(Effect.option(asked), Math.ceil(patience) + 1)
  if (Option.isNone(answer)) tally.hangUps += 1
  const grant = Option.getOrUndefined(Option.flatten(answer))
  if (grant !== undefined) yield* hold(context, grant, wish, sentAt)
})

const hold = Effect.fnUntraced(function*(context: WalkInContext, grant: Grant, wish: SimWish, sentAt: number) {
  const { chronicle, holdings, host, rng, rules, scenario: { clients }, tally } = context
  const lease = { until: deadlineOf(context, sentAt, clients.ttlMillis), ttlMillis: clients.ttlMillis }
  tally.walkIns += 1
  const { key } = yield* CurrentCaller
  if (host.account !== null && key !== null) context.loot.push({ account: host.account, lock: wish.lock, ...grant })
  if (lease.until > (yield* realMillis(context))) {
    const holding: Holding = { ...wish, client: host.name, token: grant.token, until: () => lease.until, isOver: false }
    rules.check("mutual exclusion", () => holdings.begin(holding))
    if (chronicle.isKept) chronicle.note("grant", `${host.name} gets ${wish.lock} with token ${grant.token}`)
    for (let left = rng.next() * 2 * clients.holdMillisMax; left > 0; left -= clients.ttlMillis / 3) {
      yield* Effect.sleep(Math.ceil(Math.min(left, clients.ttlMillis / 3)))
      if (left > clients.ttlMillis / 3) yield* renew(context, grant, lease)
    }
    holding.isOver = true
  }
  if (rng.chance(clients.vanishRate)) return
  const node = someone(context)
  if (node === undefined) return
  const { locks } = node.doorway
  const { session, token } = grant
  const over: Effect.Effect<unknown, unknown> = isToStay(context, token)
    ? InSession.renewAs(locks, { session, ttlMs: clients.ttlMillis, leaves: true })
    : InSession.release(locks, wish.lock, { session, token })
  yield* Effect.timeoutOption(Effect.option(over), 3000)
})

/** Some leave, and let the cluster keep the lock after them. That draws no number, so all else is as without it. */
const isToStay = ({ scenario: { clients } }: WalkInContext, token: number): boolean =>
  clients.powerRate > 0 && token % 4 === 0

interface Lease {
  until: number
  /** The shortest TTL that the client has asked for: a request without an answer may still be done. */
  ttlMillis: number
}

/** If a node says that the session is over before the client would give it up, the session was ended early. */
const renew = Effect.fnUntraced(function*(context: WalkInContext, { session }: Grant, lease: Lease) {
  const node = someone(context)
  if (node === undefined) return
  const sentAt = yield* realMillis(context)
  const ttlMs = drawTtl(context.rng, context.scenario.clients)?.ttlMs
  if (ttlMs !== undefined && ttlMs < lease.ttlMillis) {
    lease.ttlMillis = ttlMs
    lease.until = Math.min(lease.until, deadlineOf(context, sentAt, ttlMs))
  }
  const { locks } = node.doorway
  const renewed = Effect.exit<unknown, unknown, never>(
    ttlMs === undefined ? InSession.renew(locks, session) : InSession.renewAs(locks, { session, ttlMs })
  )
  const answer = Option.getOrUndefined(yield* Effect.timeoutOption(renewed, context.scenario.clients.patienceMillis))
  if (answer === undefined) return
  if (answer._tag === "Success") lease.until = Math.max(lease.until, deadlineOf(context, sentAt, lease.ttlMillis))
  else if (JSON.stringify(answer.cause).includes("SessionExpired")) {
    const early = lease.until - (yield* realMillis(context))
    // Without notices the client cannot learn that one lock is taken back, so its whole session may have been ended.
    // Nor can one of an account that has been revoked meanwhile.
    const isPromised = isPunctual(context.scenario) && context.scenario.clients.powerRate === 0 &&
      context.host.account === null
    if (early > 0 && isPromised) {
      context.rules.breaks(`the session of ${context.host.name} ended ${Math.ceil(early)} ms before it might give up`)
    }
    lease.until = 0
  }
})

const realMillis = ({ now }: WalkInContext) => Effect.sync(now)

/** The client's own deadline, in real time. */
const deadlineOf = ({ host }: WalkInContext, sentAt: number, ttlMillis: number): number =>
  sentAt + (0.9 * ttlMillis) / host.clock.rate
