/**
 * State is durable before a message that depends on it is sent (figure 2; dissertation §10.2.1): a vote, the
 * candidate's own vote, a leader's term, and acknowledged entries. In addition, a store votes at most once per term.
 */
import type { NodeId } from "../../raft/Membership.ts"
import type * as RaftLog from "../../raft/RaftLog.ts"
import type { RaftMessage } from "../../raft/RaftMessage.ts"
import { entryIn, fail, type Invariant, isOnDisk, type NewTable, type ObservedNode, type World } from "../World.ts"

export const make = (world: World, newTable: NewTable): Invariant => {
  const votes = newTable<string, NodeId>()
  /** The latest log of each term's leader, by term. */
  const logs = newTable<number, RaftLog.RaftLog>()

  const voted = ({ disk, id }: ObservedNode, term: number, candidate: NodeId): void => {
    const { hardState, storeId } = disk
    if (hardState.term < term || (hardState.term === term && hardState.votedFor !== candidate)) {
      fail(`${id} votes for ${candidate} in term ${term}, but its disk has ${JSON.stringify(hardState)}`)
    }
    const key = `${storeId} ${term}`
    const first = votes.get(key) ?? candidate
    if (first !== candidate) fail(`${id} votes for ${first} and for ${candidate} in term ${term}`)
    votes.set(key, candidate)
  }

  const acknowledged = (
    { disk, id }: ObservedNode,
    { matchIndex, term }: Extract<RaftMessage, { _tag: "Appended" }>
  ) => {
    const leaderLog = logs.get(term)
    // If a leader appended and stepped down in one batch, the entry may not be in this log.
    const entry = leaderLog && entryIn(world, leaderLog, matchIndex)
    if (entry && !isOnDisk(world, disk, entry)) {
      fail(`${id} acknowledges entry ${matchIndex} of term ${term}'s leader, but the entry is not on its disk`)
    }
  }

  return {
    name: "durability",
    turned: ({ after }) => {
      if (after.role._tag === "Leader") logs.set(after.term, after.log)
    },
    sends: (node, to, message) => {
      if (message._tag === "Vote" && message.granted && !message.preVote) voted(node, message.term, to)
      if (message._tag === "RequestVote" && !message.preVote) voted(node, message.term, node.id)
      if (message._tag === "AppendEntries" && node.disk.hardState.term < message.term) {
        fail(`${node.id} sends as leader of term ${message.term}, which is not on its disk`)
      }
      if (message._tag === "InstallSnapshot" && (node.disk.stored?.snapshot.index ?? 0) < message.snapshot.index) {
        fail(`${node.id} sends a snapshot of ${message.snapshot.index}, which is not on its disk`)
      }
      if (message._tag === "Appended") acknowledged(node, message)
    }
  }
}
