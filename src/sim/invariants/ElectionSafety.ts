/**
 * Election safety (§5.2, figure 3): at most one leader can be elected in a given term.
 *
 * If a sole voter crashes before its new term is on disk, it does not count as that term's leader: no other node has
 * seen the term.
 */
import { fail, type Invariant, type ObservedNode } from "../World.ts"

export const make = (): Invariant => {
  const leaders = new Map<number, { readonly node: ObservedNode; readonly incarnation: number }>()
  return {
    name: "election safety",
    turned: ({ after, node }) => {
      if (after.role._tag !== "Leader" || node.disk.hardState.term < after.term) return
      const known = leaders.get(after.term)
      if (!known) leaders.set(after.term, { node, incarnation: node.incarnation })
      else if (known.node !== node || known.incarnation !== node.incarnation) {
        const [first, second] = [
          `${known.node.id} (incarnation ${known.incarnation})`,
          `${node.id} (incarnation ${node.incarnation})`
        ]
        fail(`${first} and ${second} are both leader of term ${after.term}`)
      }
    }
  }
}
