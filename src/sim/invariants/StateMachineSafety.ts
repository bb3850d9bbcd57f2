/**
 * State machine safety (§5.4.3, figure 3): if a server has applied a log entry at a given index, no other server will
 * ever apply a different one there. In addition, a committed entry is on the disks of a majority.
 */
import type { Entry } from "../../raft/Entry.ts"
import type { Membership } from "../../raft/Membership.ts"
import {
  commit,
  entryIn,
  fail,
  type Invariant,
  isOnDisk,
  majorityOf,
  type ObservedNode,
  type Turn,
  type World
} from "../World.ts"

export const make = (world: World, committed: (entry: Entry, node: ObservedNode) => void): Invariant => ({
  name: "state machine safety",
  turned: (turn) => {
    const { after, before, node } = turn
    for (let index = before.commitIndex + 1; index <= after.commitIndex; index++) {
      const entry = entryIn(world, after.log, index)
      if (!entry) return fail(`${node.id} commits ${index} beyond its log`)
      const known = world.committed[index - 1]
      if (known && known !== entry) return fail(`${node.id} commits a conflicting entry ${index}`)
      if (known) continue
      if (world.committed.length !== index - 1) return fail(`${node.id} commits ${index} over a gap`)
      commit(world, entry)
      committed(entry, node)
      checkOnMajority(world, turn, entry)
    }
  }
})

/**
 * Checks that a newly committed entry is on the disks of a majority of the leader's latest membership. If the
 * membership changed in the same step, a majority of the old or the new membership is accepted. A disk that has since
 * been wiped is assumed to have had the entry.
 */
const checkOnMajority = (world: World, { after, before, node }: Turn, entry: Entry): void => {
  const isNew = after.configs.at(-1)?.index !== before.configs.at(-1)?.index
  const memberships = after.configs.slice(isNew ? -2 : -1).map(({ membership }) => membership)
  const holdersOf = ({ members }: Membership) =>
    members.filter(({ nodeId, storeId, voter }) => {
      const disk = world.nodes.find(({ id }) => id === nodeId)?.disk
      return voter && storeId !== null && (disk?.storeId !== storeId || isOnDisk(world, disk, entry))
    }).length
  // A leader deposed in this turn may have counted against a membership that the same turn truncated, with one voter
  // fewer.
  const isUndone = before.role._tag === "Leader" && after.term > before.term
  const enough = (membership: Membership) => majorityOf(membership) - (isUndone && isEven(membership) ? 1 : 0)
  if (!memberships.some((membership) => holdersOf(membership) >= enough(membership))) {
    fail(`${node.id} commits ${entry.index}, which only ${memberships.map(holdersOf)} disks have`)
  }
}

const isEven = ({ members }: Membership): boolean => members.filter(({ voter }) => voter).length % 2 === 0
