/**
 * Checks that only one cluster is bootstrapped. A node must not bootstrap if a node in its member list, or in the list
 * of one of those members, already has log entries.
 */
import type { Member } from "../../raft/Membership.ts"
import { fail, type Invariant, type ObservedNode, type World } from "../World.ts"

export const make = (world: World): Invariant => {
  const named = (members: ReadonlyArray<Member>): ReadonlyArray<ObservedNode> =>
    world.nodes.filter(({ id }) => members.some(({ nodeId }) => nodeId === id))
  return {
    name: "single bootstrap",
    turned: ({ after, before, node }) => {
      if (before.log.lastIndex > 0 || after.role._tag !== "Leader") return
      const listed = named(node.members).flatMap(({ members }) => named(members))
      const old = listed.find((other) => other !== node && other.disk.log.lastIndex > 0)
      if (old) fail(`${node.id} bootstraps a cluster, although ${old.id}, which it or a voter lists, has entries`)
    }
  }
}
