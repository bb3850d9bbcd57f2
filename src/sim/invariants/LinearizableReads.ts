/**
 * Linearizable reads (§8; dissertation §6.4): a confirmed read covers every entry that any node had committed when the
 * read was requested.
 */
import { fail, type Invariant, type World } from "../World.ts"

export const make = (world: World): Invariant => {
  /** The minimum index of each pending read: the highest index that was committed before the read was requested. */
  const floors = new Map<string, number>()
  let committedBefore = 0
  return {
    name: "linearizable reads",
    turned: ({ actions, after, node }) => {
      // Read numbers are unique only within one incarnation of a node.
      const keyOf = (read: number): string => `${node.id} ${node.incarnation} ${read}`
      const reads = after.role._tag === "Leader" ? after.role.reads : []
      for (const { read } of reads) if (!floors.has(keyOf(read))) floors.set(keyOf(read), committedBefore)
      for (const action of actions) {
        if (action._tag !== "ConfirmRead") continue
        // A read that is requested and confirmed in the same turn was never pending.
        const floor = floors.get(keyOf(action.read)) ?? committedBefore
        if (action.index < floor) fail(`${node.id} confirms a read at ${action.index}, but ${floor} was committed`)
      }
      committedBefore = world.committed.length
    }
  }
}
