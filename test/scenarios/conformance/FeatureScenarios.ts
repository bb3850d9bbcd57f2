/**
 * Conformance scenarios for several locks, deadlock detection, streams, limits on a hold, and token checks.
 */
import { Effect, Option } from "effect"
import assert from "node:assert/strict"
import { noLeader } from "./DiagnosisScenarios.ts"
import { forwardAll } from "./GatewayRule.ts"
import {
  attempt,
  becomesFree,
  behindGateway,
  enqueue,
  finish,
  granted,
  hold,
  isRenewed,
  lossReason,
  renewedTtlMs,
  type Scenario,
  shortTtlMs
} from "./Scenario.ts"

export const severalLocks: Scenario = {
  title: "several locks: every client acquires them in the same order, whatever order the caller lists",
  run: Effect.fnUntraced(function*({ client, cluster, name }) {
    // These names sort in this order by UTF-16 code units, and in the opposite order by code points.
    const [first, second] = [`${name}/\u{1f512}`, `${name}/\uff5e`]
    const rival = yield* cluster.acquire(first)
    const one = yield* enqueue(cluster, client, { name: first, also: [second] })
    const other = yield* client.run({ name: second, also: [first], ttlMs: 120_000 })
    yield* cluster.waitFor(first, "both callers are queued", ({ queueLength }) => queueLength === 2)
    assert.deepEqual((yield* cluster.inspect(second)).holders, [], "a later lock was acquired first")
    yield* rival.release
    yield* granted(one)
    assert.equal((yield* cluster.inspect(second)).holders.length, 1)
    yield* finish(one)
    const token = yield* granted(other)
    assert.deepEqual((yield* cluster.inspect(second)).holders.map((held) => held.token), [token])
    yield* finish(other)
    yield* Effect.forEach([first, second], (each) => becomesFree(cluster, each))
  })
}

export const deadlock: Scenario = {
  title: "deadlock: a nested acquire of the same lock fails, and so does one of two in opposite orders",
  run: Effect.fnUntraced(function*({ client, name }) {
    const [a, b] = [`${name}/a`, `${name}/b`]
    const [holdsA, holdsB] = [yield* hold(client, { name: a }), yield* hold(client, { name: b })]
    yield* holdsA.nest(a)
    assert.equal((yield* holdsA.events.next("nested")).error, "deadlock")
    yield* Effect.all([holdsA.nest(b), holdsB.nest(a)])
    const errors = yield* Effect.forEach(
      [holdsA, holdsB],
      (run) => Effect.flatMap(run.events.next("nested"), ({ error }) => Effect.as(finish(run), error)),
      { concurrency: "unbounded" }
    )
    assert.deepEqual(new Set(errors), new Set(["deadlock", null]))
  })
}

export const observe: Scenario = {
  title: "observe: a follower receives the current leader and each change",
  run: Effect.fnUntraced(function*({ client, name }) {
    const first = yield* hold(client, { name, lead: true, value: "first" })
    const leaders = yield* client.observe(name)
    const next = Effect.map(leaders.next("leader"), ({ value }) => value)
    assert.equal(yield* next, "first")
    yield* finish(first)
    assert.equal(yield* next, null)
    const second = yield* hold(client, { name, lead: true, value: "second" })
    assert.equal(yield* next, "second")
    yield* finish(second)
  })
}

export const observedOutage: Scenario = {
  title: "observe: a follower continues after an outage that outlasts the deadline of a read",
  run: Effect.fnUntraced(function*(context) {
    const { client, gateway, name } = yield* behindGateway(context)
    const leader = yield* hold(context.client, { name, lead: true, value: "first" })
    const leaders = yield* client.observe(name)
    assert.equal((yield* leaders.next("leader")).value, "first")
    yield* gateway.use(() => noLeader)
    yield* finish(leader)
    yield* Effect.sleep("12 seconds")
    yield* gateway.use(forwardAll)
    assert.deepEqual(yield* leaders.next("leader", "done"), { event: "leader", value: null })
  })
}

export const watch: Scenario = {
  title: "watch: the events of a prefix arrive in order, without those of other locks",
  run: Effect.fnUntraced(function*({ client, cluster, name }) {
    const [watched, probe] = [`${name}/in/lock`, `${name}/in/probe`]
    const changes = yield* client.watch(`${name}/in/`)
    const cycle = (lock: string) => Effect.flatMap(cluster.acquire(lock), ({ release }) => release)
    // A watch starts with the next event, so events are produced until one arrives.
    const started = yield* Effect.andThen(cycle(probe), Effect.timeoutOption(changes.next("change"), 500)).pipe(
      Effect.repeat({ until: Option.isSome, times: 120 })
    )
    assert.ok(Option.isSome(started), "the watch received no event")
    yield* Effect.all([cycle(`${name}/out`), cycle(watched)])
    const next = Effect.repeat(changes.next("change"), { while: (change) => [probe, null].includes(change.name) })
    assert.deepEqual(
      yield* Effect.replicateEffect(next, 2),
      ["granted", "released"].map((type) => ({ event: "change", type, name: watched }))
    )
  })
}

export const check: Scenario = {
  title: "check: a token is valid only while its holder has the lock",
  run: Effect.fnUntraced(function*({ client, name }) {
    const holder = yield* hold(client, { name })
    assert.equal(yield* client.verify(name, holder.token), true)
    yield* finish(holder)
    const next = yield* hold(client, { name })
    assert.equal(yield* client.verify(name, holder.token), false)
    yield* finish(next)
  })
}

export const maxHold: Scenario = {
  title: "maxHold: the holder loses the lock before another client gets it, despite its TTL",
  run: Effect.fnUntraced(function*({ client, cluster, name }) {
    // After a stall, the hold can be over before the work begins.
    const { outcome, run } = yield* Effect.repeat(attempt(client, { name, maxHoldMs: 4_000 }), {
      while: (result) => result.outcome.event === "done",
      times: 5
    })
    assert.equal(outcome.event, "granted")
    yield* cluster.acquire(name)
    assert.ok(!(yield* run.isHeld), "the lock is still held after another client got it")
    assert.equal(yield* lossReason(run), "max-hold")
    assert.equal(yield* run.finish, "lock-lost")
  })
}

export const progress: Scenario = {
  title: "progress: a lock is renewed only while its work reports progress",
  run: Effect.fnUntraced(function*({ client, cluster, name }) {
    const hung = yield* hold(client, { name: `${name}/hung`, ttlMs: shortTtlMs, progressMs: 500 })
    const working = yield* hold(client, { name, ttlMs: renewedTtlMs, progressMs: 3_000 })
    yield* Effect.raceFirst(isRenewed(cluster, name, working), Effect.forever(Effect.delay(working.beat, 250)))
    yield* finish(working)
    yield* cluster.acquire(`${name}/hung`)
    assert.ok(!(yield* hung.isHeld), "the lock is still held after another client got it")
    assert.equal(yield* lossReason(hung), "no-progress")
  })
}
