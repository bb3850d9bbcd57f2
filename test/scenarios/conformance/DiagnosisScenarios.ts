/**
 * The conformance scenario that stages each cause of a loss. No fault affects a node, so all causes run concurrently.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import type { Losses } from "../../../src/api/ClientEndpoints.ts"
import type { LossCause } from "../../../src/api/LossReport.ts"
import { kind, type Slug } from "../../../src/api/ProblemKinds.ts"
import { currentRelease } from "../../../src/data/Releases.ts"
import type { Client, Run } from "../../support/adapters/Adapter.ts"
import { until } from "../../support/Until.ts"
import type * as Gateway from "./Gateway.ts"
import { forwardAll, type Response } from "./GatewayRule.ts"
import * as Proxy from "./Proxy.ts"
import {
  behindGateway,
  type Context,
  cycle,
  enqueue,
  forVariants,
  hold,
  renewedTtlMs,
  type Scenario,
  type Step
} from "./Scenario.ts"

/** Long enough that a stall of a busy machine is not diagnosed as a pause. */
const ttlMs = 9_000

/** Starts a fault. `heal` ends it, so that the client can report the loss. */
type Stage = (context: Context) => Step<{
  readonly client: Client
  readonly holder: Run & { readonly token: number }
  readonly heal?: Step
}>

const problem = (slug: Slug, fields = {}, headers = {}): Effect.Effect<Response> =>
  Effect.succeed({
    status: kind(slug).status,
    headers: { "content-type": "application/problem+json", "holdfast-api": String(currentRelease.httpApi), ...headers },
    body: JSON.stringify({ ...kind(slug), ...fields, detail: "Staged by the gateway." })
  })

export const noLeader = problem("no-leader", { retryAfterMs: 1_000 }, { "retry-after": "1" })

const renewalsGet = (response: Effect.Effect<Response>, options?: Gateway.Options): Stage =>
  Effect.fnUntraced(function*(context) {
    const { client, gateway, name } = yield* behindGateway(context, options)
    const holder = yield* hold(client, { name, ttlMs })
    yield* gateway.use(({ op }, forward) => op.startsWith("renew") ? response : forward)
    return { client, holder, heal: gateway.use(forwardAll) }
  })

const silenceAfterFallback: Stage = (context) =>
  renewalsGet(Effect.never, { upgrades: 403 })({ ...context, transport: "http" })

const holdWith = (options: Partial<Parameters<typeof hold>[1]>): Stage => ({ client, name }) =>
  Effect.map(hold(client, { name, ...options }), (holder) => ({ client, holder }))

const forceRelease = (scope: "lock" | "session"): Stage =>
  Effect.fnUntraced(function*({ adapter, cluster, name }) {
    const client = yield* adapter.open(cluster.urls())
    const holder = yield* hold(client, { name, ttlMs })
    yield* cluster.send("POST", "/v1/locks/free", { name, scope, withinMs: 0, reason: "stuck deploy" })
    return { client, holder }
  })

const pause: Stage = Effect.fnUntraced(function*({ account, cluster, name, spawn }) {
  const adapter = yield* spawn({ HOLDFAST_KEY_FILE: account.keyFile })
  const client = yield* adapter.open(cluster.urls())
  const holder = yield* hold(client, { name, ttlMs })
  yield* adapter.signal("SIGSTOP")
  yield* Effect.ensuring(Effect.sleep(ttlMs), adapter.signal("SIGCONT"))
  return { client, holder }
})

const disconnect: Stage = Effect.fnUntraced(function*({ adapter, cluster, name }) {
  const proxy = yield* Proxy.faulty(cluster.nodes()[0]!.httpPort)
  const client = yield* adapter.open([proxy.url])
  const holder = yield* hold(client, { name, ttlMs })
  yield* Effect.andThen(proxy.refuse(true), proxy.reset)
  return { client, holder, heal: proxy.refuse(false) }
})

const byOperator = /force-released by "operator": "stuck deploy"/

const unanswered = /because responses were late or missing|no node was reachable \(127\.0\.0\.1:\d+: no response\)/

const variants: Readonly<Record<string, readonly [LossCause, Stage, RegExp]>> = {
  pause: ["paused", pause, /this process was paused or blocked for [\d.]+ s, and the TTL is 9 s/],
  disconnect: ["unreachable", disconnect, /no renewal succeeded for [\d.]+ s, and no node was reachable \(.+\)/],
  noLeader: ["no-leader", renewalsGet(noLeader), /that it had no leader \(.+: no-leader\)/],
  silence: ["slow", renewalsGet(Effect.never), unanswered],
  silenceAfterFallback: ["slow", silenceAfterFallback, unanswered],
  rejection: ["credentials", renewalsGet(problem("unauthenticated")), /the client's credentials were rejected/],
  endedSession: ["unknown", renewalsGet(problem("session-expired")), /its session, and the cause is unknown/],
  noProgress: ["no-progress", holdWith({ ttlMs, progressMs: 500 }), /its work reported no progress within 0.5 s/],
  maxHold: ["max-hold", holdWith({ maxHoldMs: 9_000 }), /it reached its maximum hold of 9 s/],
  freedLock: ["force-released", forceRelease("lock"), byOperator],
  freedSession: ["force-released", forceRelease("session"), byOperator]
}

export const diagnosis: Scenario = {
  title: "diagnosis: a lost lock names its cause, and the client reports the loss to the cluster",
  run: forVariants(
    Object.keys(variants),
    Effect.fnUntraced(function*(context, variant) {
      const { cluster, name } = context
      const [expected, stage, sentence] = variants[variant]!
      const { client, heal = Effect.void, holder } = yield* stage(context)
      const lost = yield* holder.events.next("lost")
      // Plain HTTP has no pings, so unanswered renewals may be all that the client observes.
      const isHttp = context.transport === "http" || variant === "silenceAfterFallback"
      const cause = expected === "slow" && isHttp && lost.cause === "unreachable" ? lost.cause : expected
      assert.equal(lost.cause, cause, lost.message)
      assert.match(lost.message, sentence)
      assert.ok(lost.message.includes(`"${name}" (token ${holder.token})`), lost.message)
      yield* Effect.andThen(heal, holder.finish)
      // After an outage, a report waits for the client's next response from a node.
      yield* cycle(client, { name: `${name}/next` })
      const read = Effect.delay(cluster.send<Losses>("GET", `/v1/losses?name=${encodeURIComponent(name)}`), 250)
      const loss = yield* Effect.orDie(
        until("the loss is reported", Effect.map(read, ({ losses }) => losses[0] ?? null))
      )
      assert.deepEqual([loss.token, loss.cause], [holder.token, cause])
      assert.match(loss.detail, sentence)
    })
  )
}

export const revokedAccount: Scenario = {
  title: "diagnosis: a holder that is also waiting names the credentials when its account is revoked",
  run: Effect.fnUntraced(function*({ account, cluster, name, spawn }) {
    const revoked = `${account.name}-revoked`
    const adapter = yield* spawn({ HOLDFAST_KEY: (yield* cluster.createKey(revoked)).key })
    const client = yield* adapter.open(cluster.urls())
    const holder = yield* hold(client, { name, ttlMs: renewedTtlMs })
    yield* enqueue(cluster, client, { name, ttlMs: renewedTtlMs })
    yield* cluster.send("DELETE", `/access/accounts/${revoked}`)
    const { cause, message } = yield* holder.events.next("lost")
    assert.equal(cause, "credentials", message)
  })
}
