/**
 * Log matching (§5.3, figure 3): if two logs contain an entry with the same index and term, then the logs are identical
 * in all entries up through the given index.
 *
 * Each entry has one canonical object, so it suffices to check that each (index, term) maps to one object and always
 * has the same predecessor.
 */
import type { Entry, LogIndex } from "../../raft/Entry.ts"
import { entryIn, fail, type Invariant, type NewTable, type World } from "../World.ts"

export const make = (world: World, newTable: NewTable): Invariant => {
  const known = newTable<string, { readonly entry: Entry; readonly previous: Entry | undefined }>()
  return {
    name: "log matching",
    turned: ({ actions, after, node }) => {
      for (const action of actions) {
        // Until its term is on disk, a sole voter has not sent its entries to any node. After a crash, it may create
        // different ones.
        const isUnpublished = after.role._tag === "Leader" && node.disk.hardState.term < after.term
        if (action._tag !== "PersistEntries" || isUnpublished) continue
        for (const { index } of action.entries) check(node.id, index, (at) => entryIn(world, after.log, at))
      }
    }
  }

  function check(id: string, index: LogIndex, entryAt: (index: number) => Entry | undefined): void {
    const entry = entryAt(index)
    // A later message in the same batch has truncated the entry.
    if (!entry) return
    const previous = entryAt(index - 1)
    const key = `${index} ${entry.term}`
    const first = known.get(key)
    if (!first) known.set(key, { entry, previous })
    else if (first.entry !== entry || first.previous !== previous) {
      fail(`${id} differs from another node at or before entry ${index} of term ${entry.term}`)
    }
  }
}
