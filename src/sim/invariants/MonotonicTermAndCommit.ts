/**
 * Terms and commit indexes never decrease (figure 2). A node never restarts in a term older than one in which it sent a
 * message (§5.2: the term is persistent).
 */
import { fail, type Invariant, type NewTable } from "../World.ts"

export const make = (newTable: NewTable): Invariant => {
  const sentTerms = newTable<string, number>()
  return {
    name: "monotonic terms and commits",
    turned: ({ after, before, node }) => {
      if (after.term < before.term) fail(`${node.id} lowers its term from ${before.term} to ${after.term}`)
      if (after.commitIndex < before.commitIndex) fail(`${node.id} lowers its commit index from ${before.commitIndex}`)
      if (after.commitIndex > after.log.lastIndex) fail(`${node.id} commits ${after.commitIndex}, which it lacks`)
    },
    // Pre-vote messages carry no commitment, so their term need not be on disk.
    sends: ({ disk }, _, message) => {
      if (message._tag === "RequestVote" || message._tag === "Vote" ? message.preVote : false) return
      sentTerms.set(disk.storeId, Math.max(sentTerms.get(disk.storeId) ?? 0, message.term))
    },
    restarted: ({ disk, id }) => {
      const highest = sentTerms.get(disk.storeId) ?? 0
      if (disk.hardState.term < highest) {
        fail(`${id} restarts in term ${disk.hardState.term} after sending a message in term ${highest}`)
      }
    }
  }
}
