/**
 * Tests the high-water marks of stores: how they are recorded and broadcast, and when they prove a store stale.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { staleReason, StaleStoreDetector } from "../../../src/node/peers/StaleStoreDetector.ts"
import { LogIndex } from "../../../src/raft/Entry.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import type { RaftState } from "../../../src/raft/RaftState.ts"
import {
  appended,
  connected,
  disconnected,
  from,
  leader,
  node,
  play,
  proposed,
  storeOf,
  synced
} from "../../raft/support/build.ts"
import { connect, makeReplica } from "../support/replica.ts"

const mark = (boots: number, matchIndex: number) => ({ boots, matchIndex: LogIndex.make(matchIndex) })

describe("A store that was opened 3 times and has acknowledged entry 20", () => {
  it.each([
    ["reports the same again", 3, 20],
    ["was opened again", 4, 20],
    ["has more entries", 3, 21]
  ])("a data directory is not stale when it %s", (_, boots, lastIndex) => {
    assert.isUndefined(staleReason(mark(3, 20), { boots, lastIndex: LogIndex.make(lastIndex) }))
  })

  it.each([
    ["was opened only twice", 2, 20, "it has been opened 2 times, but was previously seen at 3"],
    ["has lost an entry", 4, 19, "its log ends with entry 19, but it has acknowledged entry 20"]
  ])("a data directory is stale when it %s", (_, boots, lastIndex, reason) => {
    assert.strictEqual(staleReason(mark(3, 20), { boots, lastIndex: LogIndex.make(lastIndex) }), reason)
  })
})

describe("A node that checks its own store", () => {
  const state = node({ log: [1, 1, 1] })

  it("a node compares a peer's high-water mark with its current log, not with its log at connect time", () => {
    const detector = new StaleStoreDetector({ boots: 1, peers: new Map() })
    assert.isNull(detector.checkSelfAgainst(state, mark(1, 3)))
    assert.match(
      detector.checkSelfAgainst(state, mark(1, 4))?.message ?? "",
      /n1 has a stale data directory: its log ends with entry 3/
    )
    assert.isNull(detector.checkSelfAgainst(state, undefined))
  })

  it("a node finds its own data stale when a received high-water mark is ahead of its log", () => {
    const detector = new StaleStoreDetector({ boots: 1, peers: new Map() })
    detector.record(state.storeId, mark(1, 4))
    assert.match(detector.checkSelf(state)?.message ?? "", /has acknowledged entry 4/)
  })
})

describe("High-water marks", () => {
  it("high-water marks never decrease, and each change is persisted once", () => {
    const detector = new StaleStoreDetector({ boots: 1, peers: new Map([[storeOf("n2"), mark(2, 5)]]) })
    for (const seen of [mark(1, 6), mark(3, 4), mark(0, 0)]) detector.record(storeOf("n2"), seen)
    assert.deepStrictEqual(detector.markOf(storeOf("n2")), mark(3, 6))
    assert.deepStrictEqual(detector.takeUnwritten(), new Map([[storeOf("n2"), mark(3, 6)]]))
    detector.record(storeOf("n2"), mark(3, 6))
    assert.strictEqual(detector.takeUnwritten().size, 0)
  })

  it("high-water marks are kept for the 64 most recently updated data directories", () => {
    const detector = new StaleStoreDetector({ boots: 1, peers: new Map() })
    const stores = Array.from({ length: 65 }, (_, at) => storeOf(`n${at + 1}`))
    for (const store of stores) detector.record(store, mark(1, 1))
    assert.deepStrictEqual(stores.filter((store) => detector.markOf(store) !== undefined), stores.slice(1))
    assert.strictEqual(detector.takeUnwritten().size, 64)
  })
})

describe("Broadcast of high-water marks", () => {
  const followers = [NodeId.make("n2"), NodeId.make("n3")]
  const state = leader({ log: [1, 1] })

  /** Returns a function that runs the periodic housekeeping and lists the recipients. */
  const makeLeader = Effect.gen(function*() {
    const { replica: { env, housekeeping, peers }, takePosted } = yield* makeReplica(state)
    for (const follower of followers) connect(peers, follower)
    return (current: RaftState) =>
      TestClock.adjust(env.config.timings.electionMillisMin).pipe(
        Effect.andThen(housekeeping.run(current, null)),
        Effect.map(() => takePosted().map(([to]) => to))
      )
  })

  it.effect("a leader broadcasts the high-water marks once, and again only after one has advanced", () =>
    Effect.gen(function*() {
      const recipients = yield* makeLeader
      assert.deepStrictEqual(yield* recipients(state), followers)
      assert.deepStrictEqual(yield* recipients(state), [])
      const { state: longer } = play(state, proposed(1))
      const { state: committed } = play(longer, synced(longer), from("n2", appended({ term: state.term, match: 4 })))
      assert.deepStrictEqual(yield* recipients(committed), followers)
    }))

  it.effect("a leader broadcasts the high-water marks again when a follower reconnects", () =>
    Effect.gen(function*() {
      const recipients = yield* makeLeader
      yield* recipients(state)
      assert.deepStrictEqual(yield* recipients(play(state, disconnected("n3"), connected("n3")).state), followers)
    }))
})
