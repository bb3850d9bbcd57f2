/**
 * Tests when a node's state counts as current, caught up or stale.
 */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import type { Environment } from "../../src/node/Environment.ts"
import { EventLog } from "../../src/node/EventLog.ts"
import { Freshness } from "../../src/node/Freshness.ts"
import { LeaderProbes } from "../../src/node/LeaderProbes.ts"
import { Outbox } from "../../src/node/peers/Outbox.ts"
import { LogIndex, Term } from "../../src/raft/Entry.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import { followerOf } from "../../src/raft/RaftState.ts"
import { monotonicMillis } from "../../src/time/Timer.ts"
import { node } from "../raft/support/build.ts"

const leader = NodeId.make("leader")

/** Probes that complete with each heartbeat, so that only the heartbeats count. */
const promptProbes = () => ({
  asOfMillis: null as number | null,
  incompleteCount: 0,
  send: () => {},
  applied(_: LogIndex, announcedAtMillis: number) {
    this.asOfMillis = announcedAtMillis
  }
})

const followerWith = Effect.fnUntraced(function*(hasProbes: boolean) {
  const clock = yield* Clock.Clock
  const config = { timings: { electionMillisMax: 500, leaderWaitMillis: 2_000 } } as Environment["config"]
  const state = { ...node({ log: [2, 3] }), commitIndex: LogIndex.make(2), role: followerOf(leader) }
  let pausedMillis = 0
  const deps = { env: { config, now: () => monotonicMillis(clock) + pausedMillis }, state: () => state }
  const [events, health] = [new EventLog(1, 0), { isTooSlow: false }]
  const probes = new LeaderProbes({ ...deps, outbox: new Outbox() })
  const freshness = new Freshness({ ...deps, events, health, probes: hasProbes ? probes : promptProbes() })
  yield* Effect.forkChild(freshness.monitor, { startImmediately: true })
  const heartbeat = (committed: number, applied: number, term: number = state.term) => {
    freshness.announced(Term.make(term), LogIndex.make(committed))
    freshness.applied(LogIndex.make(applied))
  }
  return { events, freshness, health, heartbeat, probes, state, pause: (millis: number) => pausedMillis += millis }
})

const follower = followerWith(false)

describe("Freshness", () => {
  it.effect("a new follower is neither current nor caught up until it has applied an announced index", () =>
    Effect.gen(function*() {
      const { freshness, heartbeat } = yield* follower
      heartbeat(10, 9)
      assert.deepStrictEqual([freshness.currentSince, freshness.isCaughtUp], [null, false])
      heartbeat(10, 10)
      assert.deepStrictEqual([freshness.currentSince, freshness.isCaughtUp], [0, true])
    }))

  it.effect("a follower's state is not current, and ages, until its leader has committed an entry", () =>
    Effect.gen(function*() {
      const { freshness, heartbeat, state } = yield* follower
      state.commitIndex = LogIndex.make(1)
      yield* TestClock.adjust(100)
      heartbeat(1, 1)
      assert.deepStrictEqual([freshness.followingSince, freshness.ageMillis], [null, 100])
      state.commitIndex = LogIndex.make(2)
      heartbeat(2, 2)
      assert.strictEqual(freshness.ageMillis, 0)
    }))

  it.effect("a restarted node's state is unknown until it has applied an announced entry of the leader's term", () =>
    Effect.gen(function*() {
      const { freshness, heartbeat } = yield* follower
      const isKnownAfter = (committed: number, applied: number) => {
        heartbeat(committed, applied)
        return freshness.isKnown
      }
      assert.deepStrictEqual([isKnownAfter(0, 0), isKnownAfter(1, 1), isKnownAfter(2, 1)], [false, false, false])
      assert.isTrue(isKnownAfter(2, 2))
      yield* TestClock.adjust(60_000)
      assert.deepStrictEqual([freshness.staleness, freshness.isKnown], ["leaderless", true])
    }))

  it.effect("a follower that stops applying is current for half a second, and stale after a second", () =>
    Effect.gen(function*() {
      const { events, freshness, heartbeat } = yield* follower
      const view = () => [freshness.ageMillis, freshness.isCaughtUp, freshness.staleness, events.isSuspended]
      heartbeat(10, 10)
      heartbeat(11, 10)
      const after = Effect.fnUntraced(function*(...intervals: Array<number>) {
        for (const millis of intervals) {
          yield* TestClock.adjust(millis)
          heartbeat(11, 10)
        }
        return view()
      })
      assert.deepStrictEqual(yield* after(250, 249), [0, true, null, false])
      assert.deepStrictEqual(yield* after(1), [500, true, null, false])
      assert.deepStrictEqual(yield* after(250, 249), [999, true, null, false])
      assert.deepStrictEqual(yield* after(1), [1_000, false, null, false])
      assert.deepStrictEqual(yield* after(250), [1_250, false, "behind", true])
      heartbeat(12, 12)
      assert.deepStrictEqual(view(), [0, true, null, false])
    }))

  it.effect.each([[3, 0, null], [30, 3_000, "behind"]] as const)(
    "a follower with a constant lag reports that lag, however long it lasts: %j",
    ([entries, age, staleness]) =>
      Effect.gen(function*() {
        const { freshness, heartbeat } = yield* follower
        for (let index = 100; index < 200; index++) {
          yield* TestClock.adjust(100)
          heartbeat(index, index - entries)
          if (index > 130) assert.deepStrictEqual([freshness.ageMillis, freshness.staleness], [age, staleness])
        }
      })
  )

  it.effect("after more announcements than it records, a follower is current only once it has applied the last", () =>
    Effect.gen(function*() {
      const { freshness, heartbeat, pause } = yield* follower
      for (let index = 1; index <= 3_000; index++, pause(60)) heartbeat(index, 0)
      heartbeat(3_000, 2_999)
      assert.isNull(freshness.currentSince)
      heartbeat(3_000, 3_000)
      assert.isNotNull(freshness.currentSince)
    }))

  it.effect("a new leader with a lower commit index does not make a lagging follower current", () =>
    Effect.gen(function*() {
      const { freshness, heartbeat } = yield* follower
      heartbeat(10, 5)
      heartbeat(5, 5, 4)
      assert.isNull(freshness.currentSince)
      heartbeat(5, 10, 4)
      assert.isNotNull(freshness.currentSince)
    }))

  it.effect("a follower is caught up only with the leader of its term, and ignores earlier leaders", () =>
    Effect.gen(function*() {
      const { freshness, heartbeat, pause, state } = yield* follower
      heartbeat(10, 10)
      heartbeat(99, 10, 2)
      pause(9_000)
      assert.isTrue(freshness.isCaughtUp)
      state.term = Term.make(4)
      assert.isFalse(freshness.isCaughtUp)
    }))

  it.effect("a follower that lags when its leader fails is not stale during the election, or right after it", () =>
    Effect.gen(function*() {
      const { freshness, heartbeat } = yield* follower
      heartbeat(10, 9)
      yield* TestClock.adjust(2_000)
      assert.isNull(freshness.staleness)
      heartbeat(10, 9, 4)
      yield* TestClock.adjust(250)
      assert.isNull(freshness.staleness)
    }))

  it.effect("a follower without heartbeats is stale only after the time for an election", () =>
    Effect.gen(function*() {
      const { freshness, heartbeat } = yield* follower
      heartbeat(10, 10)
      yield* TestClock.adjust(2_749)
      assert.isNull(freshness.staleness)
      yield* TestClock.adjust(1)
      assert.strictEqual(yield* freshness.untilStale, "leaderless")
    }))

  it.effect("a pause of the process interrupts the current state, but does not make the state stale", () =>
    Effect.gen(function*() {
      const { freshness, heartbeat, pause } = yield* follower
      heartbeat(10, 10)
      pause(60_000)
      yield* TestClock.adjust(250)
      assert.deepStrictEqual([freshness.currentSince, freshness.staleness], [null, null])
      heartbeat(10, 10)
      assert.strictEqual(freshness.currentSince, 60_250)
    }))

  it.effect("after a follower has recovered, a new wait lasts until the next fault and reports that fault", () =>
    Effect.gen(function*() {
      const { freshness, heartbeat } = yield* follower
      yield* TestClock.adjust(2_750)
      assert.strictEqual(freshness.staleness, "leaderless")
      heartbeat(10, 10)
      const waiting = yield* Effect.forkChild(freshness.untilStale, { startImmediately: true })
      assert.isUndefined(waiting.pollUnsafe())
      freshness.setDiverged(true)
      assert.strictEqual(yield* Fiber.join(waiting), "diverged")
    }))

  it.effect("a follower that loses its leader during a repair stays stale until both faults have ended", () =>
    Effect.gen(function*() {
      const { events, freshness, heartbeat } = yield* follower
      const view = () => [freshness.staleness, events.isSuspended, freshness.currentSince]
      heartbeat(10, 10)
      freshness.setDiverged(true)
      assert.deepStrictEqual(view(), ["diverged", true, null])
      yield* TestClock.adjust(2_750)
      freshness.setDiverged(false)
      assert.deepStrictEqual(view(), ["leaderless", true, null])
      heartbeat(10, 10)
      assert.deepStrictEqual(view(), [null, false, 2_750])
    }))
})

describe("Freshness with probes", () => {
  /** A follower that has applied index 10, receives regular heartbeats, and probes at every multiple of 250 ms. */
  const probing = Effect.map(followerWith(true), (node) => {
    const heartbeat = () => node.heartbeat(10, 10)
    heartbeat()
    const pass = (millis: number) => Effect.replicateEffect(Effect.map(TestClock.adjust(50), heartbeat), millis / 50)
    const respond = (sentAt: number, commitIndex = 10, term = 3) => {
      const position = { commitIndex: LogIndex.make(commitIndex), term: Term.make(term) }
      node.probes.receive(leader, { _tag: "ProbeResponse", sentAt, ...position })
      heartbeat()
    }
    return { ...node, pass, respond }
  })

  it.effect("a follower is current until a probe is half a second late, and counts the age from the sending", () =>
    Effect.gen(function*() {
      const { freshness, pass, pause, respond } = yield* probing
      yield* pass(700)
      assert.isNull(freshness.currentSince)
      respond(0)
      pause(49)
      assert.deepStrictEqual([freshness.currentSince, freshness.ageMillis], [0, 0])
      pause(1)
      assert.deepStrictEqual([freshness.currentSince, freshness.ageMillis, freshness.followingSince], [null, 750, 0])
      respond(500)
      assert.strictEqual(freshness.currentSince, 0)
    }))

  it.effect("a response that overtakes the log counts only once its commit index is applied", () =>
    Effect.gen(function*() {
      const { freshness, heartbeat, respond } = yield* probing
      respond(0, 11)
      assert.isNull(freshness.currentSince)
      heartbeat(11, 11)
      assert.isNotNull(freshness.currentSince)
    }))

  it.effect("a response is ignored if it has an earlier term, or its probe was never sent or has been dropped", () =>
    Effect.gen(function*() {
      const { pass, probes, respond } = yield* probing
      yield* pass(256 * 250)
      respond(250, 10, 2)
      respond(999_000)
      respond(0)
      assert.isNull(probes.asOfMillis)
      respond(250)
      assert.strictEqual(probes.asOfMillis, 250)
    }))

  it.effect.each([[true, "behind"], [false, null]] as const)(
    "two seconds of late probes make the state stale only if other nodes are faster: %j",
    ([isTooSlow, staleness]) =>
      Effect.gen(function*() {
        const { freshness, health, pass, respond } = yield* probing
        health.isTooSlow = isTooSlow
        yield* pass(2_200)
        assert.isNull(freshness.staleness)
        yield* pass(50)
        assert.strictEqual(freshness.staleness, staleness)
        respond(2_250)
        assert.isNull(freshness.staleness)
      })
  )
})
