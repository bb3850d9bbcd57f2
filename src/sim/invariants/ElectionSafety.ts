/**
 * Election safety (§5.2, figure 3): at most one leader can be elected in a given term.
 *
 * If a sole voter crashes before its new term is on disk, it does not count as that term's leader: no other node has
 * seen the term.
 */
import { fail, type Invariant, type NewTable } from "../World.ts"

export const make = (newTable: NewTable): Invariant => {
  const leaders = newTable<number, string>()
  return {
    name: "election safety",
    turned: ({ after, node }) => {
      if (after.role._tag !== "Leader" || node.disk.hardState.term < after.term) return
      const leader = `${node.id} (incarnation ${node.incarnation})`
      const known = leaders.get(after.term)
      if (known === undefined) leaders.set(after.term, leader)
      else if (known !== leader) fail(`${known} and ${leader} are both leader of term ${after.term}`)
    }
  }
}
