/** The size of an AppendEntries follows the bytes that its follower has recently acknowledged. */
import { assert, describe, it } from "@effect/vitest"
import { entryBytes } from "../../src/raft/Entry.ts"
import { Event } from "../../src/raft/Event.ts"
import type { RaftState } from "../../src/raft/RaftState.ts"
import {
  appended,
  connected,
  disconnected,
  from,
  leader,
  play,
  type Played,
  quorumChecked,
  sent,
  synced
} from "./support/build.ts"

const [kibibyte, mebibyte] = [1024, 1024 * 1024]
const proposal = Event.Proposed({ bytes: new Uint8Array(kibibyte - 64), time: 0 })

/** The messages with entries that were sent to n3. */
const messagesOf = (played: Played) =>
  sent(played, "n3").flatMap((message) =>
    message._tag === "AppendEntries" && message.entries.length > 0
      ? { last: message.entries.at(-1)!.index, bytes: message.entries.reduce((sum, one) => sum + entryBytes(one), 0) }
      : []
  )

const largestOf = (played: Played): number => Math.max(...messagesOf(played).map(({ bytes }) => bytes))

const acknowledge = (state: RaftState, match: number): Played => play(state, from("n3", appended({ term: 2, match })))

const acknowledgeAll = (played: Played): Played => acknowledge(played.state, messagesOf(played).at(-1)!.last)

/** A leader whose follower n3 has missed 32 MiB of entries, and has just responded to the first probe. */
const catchingUp = ((): Played => {
  const away = play(leader({ log: [1] }), disconnected("n3"), ...Array.from({ length: 32 * 1024 }, () => proposal))
  const committed = from("n2", appended({ term: 2, match: away.state.log.lastIndex }))
  return acknowledge(play(away.state, synced(away.state), committed, connected("n3")).state, 2)
})()

describe("The size of an AppendEntries", () => {
  it("a follower that has just connected is sent messages of 4 KiB", () => {
    assert.strictEqual(largestOf(catchingUp), 4 * kibibyte)
  })

  it("messages stay small while a follower acknowledges 40 KiB per quorum check", () => {
    let { state } = catchingUp
    for (let check = 1; check <= 50; check++) {
      const played = acknowledge(state, 2 + 40 * check)
      assert.isAtMost(largestOf(played), 5 * kibibyte)
      state = play(played.state, quorumChecked(2)).state
    }
  })

  it("a fast follower has the full 8 MiB in flight after two round trips", () => {
    const messages = messagesOf(acknowledgeAll(acknowledgeAll(catchingUp)))
    assert.isAtLeast(messages.reduce((sum, { bytes }) => sum + bytes, 0), 8 * mebibyte)
    assert.isBelow(messages.length, 100)
  })

  it("messages are small again after a fast follower has reconnected", () => {
    const fast = acknowledgeAll(acknowledgeAll(catchingUp))
    assert.strictEqual(largestOf(play(fast.state, disconnected("n3"), connected("n3"))), 4 * kibibyte)
  })
})
