/**
 * Tests that housekeeping runs as soon as something it depends on changes, and not after every request.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { entryBytes, LogIndex } from "../../src/raft/Entry.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import * as RaftLog from "../../src/raft/RaftLog.ts"
import type { RaftState } from "../../src/raft/RaftState.ts"
import {
  appended,
  disconnected,
  from,
  leader,
  play,
  proposed,
  removeRequested,
  snapshotOf,
  snapshotTaken,
  synced
} from "../raft/support/build.ts"
import { makeReplica, type Overrides } from "./support/replica.ts"

const leading = leader({ log: [1, 1] })
const { state } = play(leading, synced(leading), from("n2", appended({ term: leading.term, match: 3 })))

/** A leader with a committed log, just after housekeeping has run. */
const makeLeader = Effect.fnUntraced(function*(overrides: Overrides = {}) {
  const { replica } = yield* makeReplica(state, overrides)
  yield* replica.housekeeping.run(state, null)
  assert.isFalse(replica.housekeeping.isDue(state, replica.env.now()))
  return replica
})

const changes = [
  ["a peer has disconnected", () => disconnected("n3")],
  ["the membership has changed", () => removeRequested("n3")],
  ["the leader has stepped down", ({ term }: RaftState) => from("n2", appended({ term: term + 1, match: 0 }))],
  ["a snapshot has been taken", ({ term }: RaftState) => snapshotTaken(snapshotOf(3, term))]
] as const

const thresholds = [
  ["entries", { entries: 3, bytesMin: Infinity }],
  ["bytes", { entries: Infinity, bytesMin: entryBytes(RaftLog.entryAt(state.log, LogIndex.make(3))!) }]
] as const

describe("Housekeeping", () => {
  it.effect("housekeeping is not due after an entry is appended and committed", () =>
    Effect.gen(function*() {
      const { env, housekeeping } = yield* makeLeader()
      const { state: after } = play(state, proposed(1), from("n2", appended({ term: state.term, match: 4 })))
      assert.strictEqual(after.log.lastIndex, state.log.lastIndex + 1)
      assert.isFalse(housekeeping.isDue(after, env.now()))
    }))

  it.effect.each(changes)("housekeeping is due when %s", ([, change]) =>
    Effect.gen(function*() {
      const { env, housekeeping } = yield* makeLeader()
      assert.isTrue(housekeeping.isDue(play(state, change(state)).state, env.now()))
    }))

  it.effect.each(thresholds)(
    "housekeeping is due when the applied log reaches the snapshot threshold in %s",
    ([, threshold]) =>
      Effect.gen(function*() {
        const config = { snapshots: { ...threshold, retainedEntries: 0 } }
        const { applier, env, housekeeping } = yield* makeLeader({ config, applied: snapshotOf(2, 1) })
        applier.apply(state)
        assert.isTrue(housekeeping.isDue(state, env.now()))
      })
  )

  it.effect("housekeeping is due after every main-loop iteration while a snapshot is on offer to a follower", () =>
    Effect.gen(function*() {
      const snapshot = snapshotOf(3, state.term)
      const latest = () => ({ snapshot, bytes: 1, checksum: "" })
      const { env, housekeeping, snapshotSender } = yield* makeLeader({ snapshotStore: { latest } })
      yield* snapshotSender.offer(NodeId.make("n2"), { _tag: "InstallSnapshot", term: state.term, round: 0, snapshot })
      assert.isTrue(housekeeping.isDue(state, env.now()))
    }))

  it.effect("housekeeping is due after every main-loop iteration while a membership change is uncommitted", () =>
    Effect.gen(function*() {
      const { env, housekeeping } = yield* makeLeader()
      const { state: changing } = play(state, removeRequested("n3"))
      yield* housekeeping.run(changing, null)
      assert.isTrue(housekeeping.isDue(changing, env.now()))
    }))

  it.effect("housekeeping is due after an election timeout, even if nothing has changed", () =>
    Effect.gen(function*() {
      const { env, housekeeping } = yield* makeLeader()
      yield* TestClock.adjust(env.config.timings.electionMillisMin - 1)
      assert.isFalse(housekeeping.isDue(state, env.now()))
      yield* TestClock.adjust(1)
      assert.isTrue(housekeeping.isDue(state, env.now()))
    }))
})
