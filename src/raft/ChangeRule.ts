/**
 * The conditions for a membership change: one server at a time, with the 2015 correction to dissertation §4.1. A change
 * is rejected if the remaining reachable voters could not commit.
 *
 * Any majority of one membership then shares a voter with any majority of the next.
 */
import type { Member, NodeId } from "./Membership.ts"
import type { Leading } from "./RaftState.ts"

/**
 * Whether a change may be appended: the previous change and an entry of this term must be committed. Without the
 * second condition, two leaders in turn could change the same membership, and both could commit by majorities that
 * share no voter.
 */
export const isOpen = ({ commitIndex, configs, role }: Leading): boolean =>
  (configs.at(-1)?.index ?? Infinity) <= commitIndex && role.opening <= commitIndex && role.transfer === null

/** Whether a majority of these voters has a recorded store and is reachable, not counting the node `besides`. */
export const keepsMajority = (state: Leading, members: ReadonlyArray<Member>, besides?: NodeId): boolean => {
  const voters = members.filter(({ voter }) => voter)
  const sure = voters.filter((member) => member.nodeId !== besides && isReachable(state, member))
  return sure.length > voters.length / 2
}

const isReachable = (state: Leading, { nodeId, storeId }: Member): boolean =>
  storeId !== null && storeId === (nodeId === state.self ? state.storeId : state.links.get(nodeId)?.storeId)
