/**
 * Bugs in the departures from Raft, which the explorer must find in the scenario for that departure.
 */
import type { Mutant } from "../Mutant.ts"

export const explorerMutants: ReadonlyArray<Mutant> = [
  {
    name: "a bootstrap does not wait for the last vote",
    file: "raft/Election.ts",
    from: "Bootstrap.awaited(state, votes).length === 0",
    to: "Bootstrap.awaited(state, votes).length <= 1",
    explored: "unanimous bootstrap"
  },
  {
    name: "a candidate counts the vote of a replaced disk",
    file: "raft/Election.ts",
    from: "storeId === undefined || !countsVote(state, from, storeId)",
    to: "storeId === undefined",
    explored: "a replaced disk"
  },
  {
    name: "a node rejoins before the previous membership change is committed",
    file: "raft/Leadership.ts",
    from: "JoinRequests.due(state))\n    : nothing(state)",
    to: "JoinRequests.due(state))\n    : appendMembers(state, JoinRequests.due(state))",
    explored: "a rejoin during a membership change"
  },
  {
    name: "a new disk becomes a voter without a promotion",
    file: "raft/JoinRequests.ts",
    from: "voter: false, storeId }",
    to: "voter: true, storeId }",
    explored: "a complete rejoin"
  },
  {
    name: "a new disk is promoted before the previous membership change is committed",
    file: "raft/Leadership.ts",
    from: "MembershipChangeRule.isOpen(state) ? Promotion.due(before) : null",
    to: "Promotion.due(before)",
    explored: "the promotion of a new disk"
  },
  {
    name: "a queued acknowledgment outlives the entry that a new leader has replaced",
    file: "node/WriteQueue.ts",
    from: "message.term >= hardState.term",
    to: "message.term >= 0",
    explored: "asynchronous writes across a term change"
  },
  {
    name: "a repair accepts a snapshot that conflicts with the log",
    file: "raft/Divergence.ts",
    from: "RaftLog.termAt(state.log, snapshot.index) !== snapshot.term",
    to: "state.log.lastIndex < snapshot.index",
    explored: "a repair from a peer's snapshot"
  }
]
