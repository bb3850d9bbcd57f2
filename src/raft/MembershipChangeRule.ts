/**
 * The conditions for a membership change: one server at a time, with the 2015 correction to dissertation §4.1. Any
 * majority of the old membership then overlaps any majority of the new membership.
 *
 * A change is also rejected if the remaining reachable voters could not form a quorum.
 */
import type { Member, NodeId } from "./Membership.ts"
import type { Leading } from "./RaftState.ts"

/**
 * Whether a membership change may be appended. Two things must be committed first: the previous change, and an entry of
 * the current term. Without the second condition, two successive leaders could each change the same membership, and
 * commit their changes with disjoint majorities.
 */
export const isOpen = ({ commitIndex, configs, role }: Leading): boolean =>
  (configs.at(-1)?.index ?? Infinity) <= commitIndex && role.opening <= commitIndex && role.transfer === null

/**
 * Whether the given members can still form a quorum. A voter counts if it is reachable, has a recorded store ID, and is
 * not the `excluded` node.
 */
export const keepsMajority = (state: Leading, members: ReadonlyArray<Member>, excluded?: NodeId): boolean => {
  const voters = members.filter(({ voter }) => voter)
  const reachable = voters.filter((member) => member.nodeId !== excluded && isReachable(state, member))
  return reachable.length > voters.length / 2
}

const isReachable = (state: Leading, { nodeId, storeId }: Member): boolean =>
  storeId !== null && storeId === (nodeId === state.self ? state.storeId : state.links.get(nodeId)?.storeId)
