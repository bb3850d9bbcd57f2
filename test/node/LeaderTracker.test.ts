/**
 * Tests when a follower counts as caught up with its leader, and how long it may lag.
 */
import { assert, describe, it } from "@effect/vitest"
import { LeaderTracker } from "../../src/node/LeaderTracker.ts"
import { LogIndex, Term } from "../../src/raft/Entry.ts"

const [term, next] = [Term.make(3), Term.make(4)]
const at = (index: number) => LogIndex.make(index)

describe("LeaderTracker.isCaughtUp", () => {
  it("isCaughtUp is false until the follower has applied the commit index that the leader announced", () => {
    const tracker = new LeaderTracker(() => 0)
    tracker.applied(at(9))
    assert.isFalse(tracker.isCaughtUp(term))
    tracker.committed(term, at(10), at(9))
    tracker.applied(at(9))
    assert.isFalse(tracker.isCaughtUp(term))
    tracker.applied(at(10))
    assert.isTrue(tracker.isCaughtUp(term))
  })

  it("isCaughtUp stays true while the follower lags by less than one second", () => {
    let now = 0
    const tracker = new LeaderTracker(() => now)
    tracker.committed(term, at(10), at(10))
    tracker.applied(at(10))
    now = 5_000
    tracker.committed(term, at(11), at(10))
    now = 5_500
    tracker.committed(term, at(12), at(10))
    tracker.applied(at(11))
    now = 5_999
    assert.isTrue(tracker.isCaughtUp(term))
    now = 6_000
    assert.isFalse(tracker.isCaughtUp(term))
    tracker.applied(at(12))
    assert.isTrue(tracker.isCaughtUp(term))
  })

  it("isCaughtUp requires a message from the current term's leader, and ignores earlier leaders", () => {
    let now = 0
    const tracker = new LeaderTracker(() => now)
    tracker.committed(next, at(10), at(10))
    tracker.applied(at(10))
    assert.isFalse(tracker.isCaughtUp(Term.make(5)))
    tracker.committed(term, at(99), at(10))
    now = 9_000
    assert.isTrue(tracker.isCaughtUp(next))
  })
})
