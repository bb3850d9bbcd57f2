/**
 * The leader's view of one follower: it probes until the logs are known to match, then pipelines entries within limits,
 * and returns to probing after a loss (§5.3).
 */
import { assert, describe, it } from "@effect/vitest"
import { LogIndex } from "../../src/raft/Entry.ts"
import * as Progress from "../../src/raft/Progress.ts"
import { snapshotOf, storeOf } from "./support/build.ts"

const at = (index: number) => LogIndex.make(index)
const initial = Progress.initial(at(10), storeOf("n2"))
const matching = (index: number) => Progress.acknowledged(initial, at(index))

describe("Progress", () => {
  it("the leader starts probing a follower just after its own last entry (§5.3)", () => {
    assert.deepInclude(initial, { mode: "Probe", matchIndex: at(0), nextIndex: at(11), probing: false })
  })

  it("the leader sends one probe at a time until it knows where the logs match", () => {
    const asked = Progress.sent(initial, at(12), 100)
    assert.deepInclude(asked, { mode: "Probe", nextIndex: at(11), probing: true, inflightBytes: 0 })
    assert.deepInclude(Progress.acknowledged(asked, at(12)), {
      mode: "Replicate",
      matchIndex: at(12),
      nextIndex: at(13),
      probing: false
    })
  })

  it("nextIndex is lowered when a follower matches fewer entries than the leader assumed", () => {
    assert.deepInclude(matching(4), { matchIndex: at(4), nextIndex: at(5) })
  })

  it("the leader pipelines after a match, and counts in-flight messages and bytes", () => {
    const ahead = Progress.sent(Progress.sent(matching(10), at(12), 100), at(15), 50)
    assert.deepInclude(ahead, { nextIndex: at(16), inflightBytes: 150 })
    assert.deepEqual(ahead.inflight.map(({ index }) => Number(index)), [12, 15])
    assert.deepInclude(Progress.acknowledged(ahead, at(11)), { inflightBytes: 150, nextIndex: at(16) })
    assert.deepInclude(Progress.acknowledged(ahead, at(12)), { inflightBytes: 50, nextIndex: at(16) })
    assert.deepInclude(Progress.acknowledged(ahead, at(15)), { inflightBytes: 0, nextIndex: at(16), inflight: [] })
  })

  it("a stale response never lowers matchIndex", () => {
    assert.deepEqual(Progress.acknowledged(matching(10), at(4)), matching(10))
    assert.deepInclude(Progress.probeFrom(matching(10), at(3)), { matchIndex: at(10), nextIndex: at(11) })
  })

  it("a probing leader accepts a rejection only of its latest probe", () => {
    const probing = Progress.sent(Progress.probeFrom(initial, at(8)), at(12), 100)
    assert.isTrue(Progress.isCurrentRejection(probing, at(7)))
    assert.isFalse(Progress.isCurrentRejection(probing, at(6)))
    assert.isFalse(Progress.isCurrentRejection(probing, at(10)))
  })

  it("a pipelining leader accepts a rejection of any unacknowledged append", () => {
    const ahead = Progress.sent(matching(10), at(15), 100)
    assert.isTrue(Progress.isCurrentRejection(ahead, at(15)))
    assert.isTrue(Progress.isCurrentRejection(ahead, at(11)))
    assert.isFalse(Progress.isCurrentRejection(ahead, at(10)))
  })

  it("the leader ignores a rejection of acknowledged entries, which would otherwise loop forever", () => {
    const probing = Progress.sent(Progress.probeFrom(matching(10), at(11)), at(12), 100)
    assert.isFalse(Progress.isCurrentRejection(probing, at(10)))
  })

  it("the leader clears in-flight appends when the link breaks, and keeps the match index", () => {
    const broken = Progress.disconnected(Progress.sent(matching(10), at(15), 100))
    assert.deepInclude(broken, { mode: "Probe", matchIndex: at(10), nextIndex: at(11), inflight: [], inflightBytes: 0 })
    assert.deepInclude(Progress.disconnected(Progress.sent(initial, at(12), 100)), {
      nextIndex: at(11),
      probing: false
    })
  })

  it("the leader waits for an in-flight snapshot, and probes at the index after it", () => {
    const waiting = Progress.snapshotSent(Progress.sent(initial, at(12), 100), snapshotOf(8, 1))
    assert.deepInclude(waiting, { mode: "Snapshot", nextIndex: at(9), matchIndex: at(0), probing: false })
    assert.isFalse(Progress.isCurrentRejection(waiting, at(8)))
    assert.deepInclude(Progress.acknowledged(waiting, at(5)), { mode: "Snapshot", matchIndex: at(5) })
    assert.deepInclude(Progress.acknowledged(waiting, at(8)), {
      mode: "Replicate",
      matchIndex: at(8),
      nextIndex: at(9),
      snapshot: null
    })
  })

  it("the leader probes again after a failed snapshot transfer, but not before the next heartbeat", () => {
    const failed = Progress.snapshotFailed(Progress.snapshotSent(initial, snapshotOf(8, 1)), at(20))
    assert.deepInclude(failed, { mode: "Probe", nextIndex: at(21), probing: true, snapshot: null })
    assert.isTrue(Progress.isCurrentRejection(failed, at(20)))
    assert.deepInclude(Progress.disconnected(Progress.snapshotSent(initial, snapshotOf(8, 1))), {
      mode: "Probe",
      snapshot: null
    })
  })

  it("the leader tracks the latest acknowledged round, and whether the peer has responded", () => {
    assert.deepInclude(Progress.responded(Progress.responded(initial, 5, 0), 3, 0), { round: 5, active: true })
  })
})
