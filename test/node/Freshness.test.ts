/**
 * Tests when a node's state counts as current, caught up or stale.
 */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import type { Environment } from "../../src/node/Environment.ts"
import { EventLog } from "../../src/node/EventLog.ts"
import { Freshness } from "../../src/node/Freshness.ts"
import { LogIndex, Term } from "../../src/raft/Entry.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import { followerOf, type RaftState } from "../../src/raft/RaftState.ts"
import { monotonicMillis } from "../../src/time/Timer.ts"

const follower = Effect.gen(function*() {
  const clock = yield* Clock.Clock
  const config = { timings: { electionMillisMax: 500, leaderWaitMillis: 2_000 } } as Environment["config"]
  const state = { term: Term.make(3), role: followerOf(NodeId.make("leader")) }
  let pausedMillis = 0
  const env = { config, now: () => monotonicMillis(clock) + pausedMillis }
  const events = new EventLog(1, 0)
  const freshness = new Freshness({ env, events, state: () => state as RaftState })
  yield* Effect.forkChild(freshness.monitor, { startImmediately: true })
  const heartbeat = (committed: number, applied: number, term: number = state.term) => {
    freshness.announced(Term.make(term), LogIndex.make(committed))
    freshness.applied(LogIndex.make(applied))
  }
  return { events, freshness, heartbeat, state, pause: (millis: number) => pausedMillis += millis }
})

describe("Freshness", () => {
  it.effect("a new follower is neither current nor caught up until it has applied an announced index", () =>
    Effect.gen(function*() {
      const { freshness, heartbeat } = yield* follower
      heartbeat(10, 9)
      assert.deepStrictEqual([freshness.currentSince, freshness.isCaughtUp], [null, false])
      heartbeat(10, 10)
      assert.deepStrictEqual([freshness.currentSince, freshness.isCaughtUp], [0, true])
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
})
