/**
 * Only configured members of the cluster affect a node. A message from a non-member changes nothing and gets no
 * response, regardless of its content and term.
 */
import { assert, describe, it } from "@effect/vitest"
import {
  appended,
  appendEntries,
  connected,
  from,
  installSnapshot,
  leader,
  node,
  play,
  rejected,
  requestVote,
  snapshotOf,
  timedOut,
  timeoutNow,
  vote
} from "./support/build.ts"

const term = 1000
const messages = [
  requestVote({ term, last: [1000, 1000] }),
  requestVote({ term, last: [1000, 1000], preVote: true }),
  vote({ term }),
  vote({ term, granted: false }),
  vote({ term, granted: false, preVote: true }),
  appendEntries({ term, prev: [0, 0] }),
  installSnapshot({ term, snapshot: snapshotOf(1000, 1000) }),
  appended({ term, match: 1000 }),
  rejected({ term, prev: 1, hint: [0, 0] })
]

const acceptedWhenConnected: ReadonlySet<string> = new Set(["AppendEntries", "InstallSnapshot", "RequestVote"])

describe("A connected non-member", () => {
  const follower = play(node({ log: [1, 1] }), connected("n9")).state
  const states = {
    "a follower": follower,
    "a pre-candidate": play(follower, timedOut(follower)).state,
    "a leader": play(leader({ log: [1, 1] }), connected("n9")).state
  }
  const ignored = [...messages, timeoutNow({ term: 1 }), requestVote({ term, last: [2, 1] })].filter((message) =>
    !acceptedWhenConnected.has(message._tag) || (message._tag === "RequestVote" && message.lastLogIndex === 2)
  )
  for (const [receiver, state] of Object.entries(states)) {
    it.each(ignored)(`a non-member's $_tag of term $term does not affect ${receiver}`, (message) => {
      assert.deepStrictEqual(play(state, from("n9", message)), { state, actions: [] })
    })
  }
})

describe("A message from a non-member", () => {
  const follower = node({ log: [1, 1] })
  const states = {
    "on an empty log": node(),
    "at a follower": follower,
    "at a pre-candidate": play(follower, timedOut(follower)).state,
    "at a leader": leader({ log: [1, 1] })
  }
  for (const [where, state] of Object.entries(states)) {
    it.each(messages)(`a non-member's $_tag of term $term changes nothing ${where}`, (message) => {
      const after = play(state, from("n9", message))
      assert.strictEqual(after.state, state)
      assert.deepStrictEqual(after.actions, [])
    })
  }
})
