/**
 * Leader completeness (§5.4.3, figure 3): if a log entry is committed in a given term, then that entry
 * will be present in the logs of the leaders for all higher-numbered terms.
 */
import type { RaftLog } from "../../raft/RaftLog.ts"
import { entryIn, fail, type Invariant, type NewTable, type World } from "../World.ts"

export const make = (world: World, newTable: NewTable): Invariant => {
  /** The term in which each entry was committed, in log order. The terms never decrease. */
  const terms = newTable<number, number>()
  /** The log that each term's leader was elected with. */
  const elected = newTable<number, RaftLog>()

  const holds = (log: RaftLog, index: number): boolean => entryIn(world, log, index) === world.committed[index - 1]

  return {
    name: "leader completeness",
    turned: ({ after, before, node }) => {
      while (terms.size < world.committed.length) terms.set(terms.size + 1, after.term)
      if (after.commitIndex > before.commitIndex) {
        for (const [term, log] of elected) {
          if (term > after.term && !holds(log, after.commitIndex)) {
            fail(`${node.id} commits ${after.commitIndex} in term ${after.term}, which the leader of ${term} lacks`)
          }
        }
      }
      if (after.role._tag !== "Leader" || elected.has(after.term)) return
      elected.set(after.term, after.log)
      const last = [...terms.values()].findLastIndex((term) => term < after.term) + 1
      if (last > 0 && !holds(after.log, last)) {
        fail(`${node.id} leads term ${after.term} without committed entry ${last}`)
      }
    }
  }
}
