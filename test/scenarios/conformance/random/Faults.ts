/**
 * The faults of a random run. A phase of overlapping faults alternates with a phase without any, in which the client
 * must recover. Every fault is one that a node, a network or a proxy may cause under the documented protocols.
 */
import { Effect, Fiber, Latch, type Scope } from "effect"
import { kind, type Slug } from "../../../../src/api/ProblemKinds.ts"
import { currentRelease } from "../../../../src/data/Releases.ts"
import type { Rng } from "../../../../src/sim/Rng.ts"
import type { Adapter } from "../../../support/adapters/Adapter.ts"
import { nowMillis } from "../../../support/Now.ts"
import type { Relay } from "../../../support/Relay.ts"
import { type Fields, fieldsOf, ownResponse, type Request, type Response } from "../GatewayRule.ts"
import type { Disruptions } from "./Disruptions.ts"
import { type FaultProxy, itemsOf, type RequestFault } from "./FaultProxy.ts"
import type { History, Job } from "./History.ts"
import type { Operator } from "./Operator.ts"

export interface Context {
  readonly adapter: Adapter
  readonly backpressure: Effect.Effect<void>
  readonly disruptions: Disruptions
  readonly history: History
  readonly operator: Operator
  readonly proxy: FaultProxy
  readonly rng: Rng
  /** Owns the requests that are forwarded after their response. */
  readonly scope: Scope.Scope
}

type Fault = (context: Context) => Effect.Effect<unknown>

const problem = (slug: Slug) => ({ ...kind(slug), detail: "Injected by the proxy.", retryAfterMs: 1_000 })

const nodeResponse = (slug: Slug): Effect.Effect<Response> =>
  Effect.succeed({
    status: kind(slug).status,
    headers: { "content-type": "application/problem+json", "holdfast-api": String(currentRelease.httpApi) },
    body: JSON.stringify(problem(slug))
  })

const retryable = ["no-leader", "overloaded", "outcome-unknown"] as const

const rejection = (rng: Rng, { fields, op, transport }: Request): Effect.Effect<Response> => {
  if (transport === "stream" || rng.chance(0.5)) return nodeResponse(rng.pick(retryable))
  // A client may report a proxy's 4xx to the caller of an acquire.
  const hasCaller = op === "open" || op === "acquire" || "ttlMs" in fields
  return ownResponse(rng.pick(hasCaller ? [502, 503] : [200, 403, 404, 502]))
}

const delay = ({ disruptions, rng }: Context) => disruptions.fault(Effect.sleep(rng.between(300, 1_500)))

const activate = ({ active }: FaultProxy, fault: RequestFault, millis: number) => {
  active.add(fault)
  return Effect.map(Effect.sleep(millis), () => active.delete(fault))
}

/** Applies a fault to some or all requests of some operations. */
const onRequests = (operations: RegExp, make: (context: Context) => RequestFault): Fault => (context) => {
  const { proxy, rng } = context
  const [share, { request, response }] = [rng.pick([0.4, 1, 1]), make(context)]
  const applies = ({ op }: Request) => operations.test(op) && rng.chance(share)
  const fault: RequestFault = {
    request: (sent, forward, via) => request && applies(sent) ? request(sent, forward, via) : forward,
    response: (sent, received) => response && applies(sent) ? response(sent, received) : Effect.succeed(received)
  }
  return activate(proxy, fault, rng.between(700, 2_500))
}

/** Applies a fault to every renewal, for long enough that it usually affects a long lease too. */
const onAllRenewals = (make: (context: Context) => RequestFault): Fault => (context) => {
  const { request } = make(context)
  return activate(context.proxy, {
    request: (sent, forward, via) => request && /renew/.test(sent.op) ? request(sent, forward, via) : forward
  }, 2_500)
}

const lateResponses = (context: Context): RequestFault => ({
  response: (_, response) => Effect.as(delay(context), response)
})

const lateRequests = (context: Context): RequestFault => ({
  request: (_, forward) => Effect.andThen(delay(context), forward)
})

const rejections = ({ rng }: Context): RequestFault => ({ request: (request) => rejection(rng, request) })

const lostResponses = (): RequestFault => ({ response: () => nodeResponse("outcome-unknown") })

/** The request takes effect after the client has retried it, and possibly after later requests. */
const lateCommits = (context: Context): RequestFault => ({
  request: (_, forward) =>
    Effect.andThen(
      Effect.forkIn(Effect.andThen(delay(context), forward), context.scope),
      nodeResponse("outcome-unknown")
    )
})

/** Rejects every renewal of some sessions, also within a batch, while the others succeed. */
const renewOnly = (rng: Rng, passes: (item: Fields) => boolean): Required<Pick<RequestFault, "request">> => ({
  request: Effect.fnUntraced(function*(request, forward, via) {
    const items = itemsOf(request.fields)
    // A concurrent batch can change the result of `passes` before the response arrives.
    const sessions = items.filter(passes)
    if (sessions.length === 0) return yield* nodeResponse("no-leader")
    if (sessions.length === items.length) return yield* forward
    const response = yield* via.post("/v1/sessions/renew-many", { sessions }, request)
    if (response.status !== 200) return response
    const renewed = fieldsOf(response.body)["results"] as Array<Fields>
    const results = items.map((item) => sessions.includes(item) ? renewed.shift() : problem(rng.pick(retryable)))
    const body = JSON.stringify({ results })
    return { status: 200, headers: { ...response.headers, "content-length": String(Buffer.byteLength(body)) }, body }
  })
})

const partialRenewals = ({ rng }: Context): RequestFault => {
  const position = rng.between(0, 15)
  return renewOnly(rng, ({ session }) => String(session).charCodeAt(position) % 2 === 0)
}

/**
 * Releases a member of a batch, and rejects the batch. In the retry, the later members have other positions and
 * alternating results, so a client that assigns a result to the wrong member extends a lease that was not renewed.
 */
const shrinkingBatches = ({ history, rng }: Context): RequestFault => {
  const passes = new Map<unknown, boolean>()
  const retry = renewOnly(rng, ({ session }) => passes.get(session) ?? true)
  return {
    request: (request, forward, via) => {
      const members = itemsOf(request.fields).map(({ session }) => String(session))
      const job = [...history.jobs.values()].find(({ grant, sessions, stoppedAt }) =>
        grant && !stoppedAt && sessions.has(members[0]!)
      )
      if (!job || members.length < 3 || passes.has(members[0])) return retry.request(request, forward, via)
      job.mustFinish = true
      for (const [index, session] of members.entries()) passes.set(session, index % 2 === 0)
      return Effect.delay(nodeResponse("outcome-unknown"), 150)
    }
  }
}

/** Releases a lock while its renewal is in flight and then fails, so that the retry of a batch has other members. */
const releasesDuringRenewals = ({ history, rng }: Context): RequestFault => ({
  response: ({ fields }, response) => {
    const { session } = rng.pick(itemsOf(fields))
    const job = [...history.jobs.values()].find(({ doneAt, sessions }) => !doneAt && sessions.has(String(session)))
    if (job !== undefined && rng.chance(0.3)) job.mustFinish = true
    return Effect.delay(job?.mustFinish ? nodeResponse("outcome-unknown") : Effect.succeed(response), 120)
  }
})

/** A client does not retry this error within the call, but must renew again later. */
const forbiddenRenewals = (): RequestFault => ({
  request: ({ fields }, forward) => "ttlMs" in fields ? forward : nodeResponse("forbidden")
})

/** Applies a fault to the connections of one address, or of all. */
const onConnections = (begin: (relay: Relay) => void, endsWithReset = false): Fault => ({ proxy, rng }) => {
  const relays = rng.pick([proxy.relays, [rng.pick(proxy.relays)]])
  relays.forEach(begin)
  return Effect.map(Effect.sleep(rng.pick([rng.between(0, 800), rng.between(0, 3_000)])), () => {
    for (const relay of relays) {
      if (endsWithReset) relay.cut()
      relay.heal()
    }
  })
}

const faults: Readonly<Record<string, Fault>> = {
  "late responses": onRequests(/./, lateResponses),
  "late responses to renewals": onRequests(/renew/, lateResponses),
  "late responses to opens and releases": onRequests(/open|release/, lateResponses),
  "late grants": (context) =>
    Effect.all([
      onRequests(/acquire/, lateResponses)(context),
      Effect.delay(context.operator.revoke(({ grant }) => grant === undefined), 600)
    ], { concurrency: 2 }),
  "late requests": onRequests(/./, lateRequests),
  "late commits": onRequests(/acquire|release|end|renew/, lateCommits),
  "lost responses": onRequests(/./, lostResponses),
  "rejected acquires": onRequests(/open|acquire/, rejections),
  "rejected renewals": onRequests(/renew/, rejections),
  "rejected releases": onRequests(/release|end/, rejections),
  "partial renewals": onRequests(/renew/, partialRenewals),
  "releases during partial renewals": onRequests(
    /renew/,
    (context) => ({ ...partialRenewals(context), ...releasesDuringRenewals(context) })
  ),
  "shrinking batches": onAllRenewals(shrinkingBatches),
  "reset connections": onConnections((relay) => relay.cut()),
  "stalled responses": onConnections((relay) => relay.hold("back")),
  "silent connections": (context) => {
    const fault = context.rng.pick(["drop all", "drop responses", "close", "close on use"] as const)
    return onConnections((relay) => relay.breakOpen(fault), true)(context)
  },
  "an ended session": ({ operator }) => operator.endSession,
  "a blocked event loop": ({ adapter, rng }) => adapter.block?.(rng.between(500, 2_500)) ?? Effect.void,
  "a paused client": ({ adapter, rng }) =>
    Effect.andThen(adapter.signal("SIGSTOP"), Effect.delay(adapter.signal("SIGCONT"), rng.between(100, 1_600)))
}

const isDormant = ({ doneAt, options, revocations }: Job): boolean =>
  options.ttlMs >= 60_000 && revocations.length === 0 && doneAt === undefined

const revokeDormant = ({ operator }: Context) => operator.revoke(isDormant)

/** The notice is lost with the connection, so the client must fetch it after reconnecting. */
const missedNotice: Fault = Effect.fnUntraced(function*(context) {
  for (const relay of context.proxy.relays) relay.hold("back")
  // A regular renewal may happen to fetch one of the notices.
  yield* Effect.replicateEffect(revokeDormant(context), 2)
  for (const relay of context.proxy.relays) {
    relay.cut()
    relay.heal()
  }
})

/**
 * Withholds responses until the client has sent this many renewals of a dormant lock: one for a switch, and another for
 * a resend. The force-release that follows is newer than all these responses, and the older connection is still open.
 * For `sameNode`, pings are withheld too, so that the client dials, and every address reaches its current node.
 */
const overtakenRenewals = (renewals: number, target: "otherNode" | "sameNode"): Fault =>
  Effect.fnUntraced(function*(context) {
    const { history, proxy: { active, relays } } = context
    const [renewed, revoked] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    const ports = relays.map((relay) => relay.target)
    const counts = new Map<string, number>()
    let port: number | undefined
    const fault: RequestFault = {
      request: ({ op }, forward, via) => {
        if (target === "sameNode" && op !== "ping") { for (const relay of relays) relay.target = port ??= via.port }
        return forward
      },
      response: ({ fields, op }, response) => {
        const session = String(fields["session"])
        if (op === "renew" && [...history.jobs.values()].some((job) => isDormant(job) && job.sessions.has(session))) {
          counts.set(session, (counts.get(session) ?? 0) + 1)
          if (counts.get(session) === renewals) renewed.openUnsafe()
        }
        return op === "ping" && target === "otherNode" ? Effect.succeed(response) : Effect.as(revoked.await, response)
      }
    }
    active.add(fault)
    yield* Effect.timeoutOption(renewed.await, 3_000)
    yield* Effect.replicateEffect(revokeDormant(context), 2, { concurrency: 2 })
    active.delete(fault)
    for (const [index, relay] of relays.entries()) relay.target = ports[index]!
    // The notice events reach the client first.
    yield* Effect.delay(revoked.open, 50)
  })

/**
 * A loss of quorum, as one session sees it: every request fails, and the session does not expire. The nodes are shared
 * with other runs, so `renew` stands in for their stopped lease clock.
 */
export const outage = <A>({ active }: FaultProxy, renew: Effect.Effect<unknown>, until: Effect.Effect<A>) => {
  const fault: RequestFault = { request: () => nodeResponse("no-leader") }
  return Effect.acquireUseRelease(
    Effect.sync(() => active.add(fault)),
    () => Effect.tap(Effect.raceFirst(until, Effect.forever(Effect.delay(renew, 500))), renew),
    () => Effect.sync(() => active.delete(fault))
  )
}

const inject = Effect.fnUntraced(function*(context: Context, name: string, fault: Fault) {
  context.history.log(null, `fault: ${name}`)
  yield* context.disruptions.fault(Effect.suspend(() => fault({ ...context, rng: context.rng.fork() })))
  context.history.log(null, `end of fault: ${name}`)
})

/**
 * Injects each fault once, in random order, which takes about 20 seconds. Then waits for `calmMillis` of healthy time.
 * Returns false if pauses have prevented that.
 */
export const cycle = Effect.fnUntraced(function*(context: Context, calmMillis: number) {
  const { rng } = context
  const [remaining, running] = [Object.entries(faults), [] as Array<Fiber.Fiber<void>>]
  while (remaining.length > 0) {
    const [name, fault] = remaining.splice(rng.between(0, remaining.length - 1), 1)[0]!
    yield* Effect.delay(Effect.timeoutOption(context.backpressure, 1_000), rng.between(200, 1_300))
    running.push(yield* Effect.forkChild(inject(context, name, fault)))
  }
  yield* Fiber.joinAll(running)
  // The effects of these two faults are visible only in the healthy time that follows.
  yield* inject(context, "forbidden renewals", onAllRenewals(forbiddenRenewals))
  yield* inject(context, "a missed notice", missedNotice)
  yield* Effect.delay(revokeDormant(context), 2_000)
  return yield* calm(context, calmMillis)
})

/** Each of these faults needs its own calm phase, because any later switch or move would fetch the notice. */
export const revokeAfterFailovers = Effect.fnUntraced(function*(context: Context, calmMillis: number) {
  yield* inject(context, "a revocation after a switch", overtakenRenewals(1, "otherNode"))
  yield* calm(context, calmMillis)
  yield* inject(context, "a revocation after a resend to the same node", overtakenRenewals(2, "sameNode"))
  yield* calm(context, calmMillis)
  yield* context.proxy.revealLeader
})

const calm = Effect.fnUntraced(function*(context: Context, calmMillis: number) {
  const calmAt = nowMillis()
  const isComplete = () => context.disruptions.healthyMillis(calmAt, nowMillis()) > calmMillis
  yield* Effect.repeat(Effect.sleep(250), { until: () => isComplete() || nowMillis() > calmAt + calmMillis + 8_000 })
  return isComplete()
})
