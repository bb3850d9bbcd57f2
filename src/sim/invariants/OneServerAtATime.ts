/**
 * Single-server membership changes (dissertation §4.1 and its correction). A leader changes the membership only after
 * the previous membership and an entry of its own term are committed. A change adds or removes at most one voter,
 * identified by node ID and store ID. Majorities of successive memberships therefore always overlap.
 */
import type { Membership } from "../../raft/Membership.ts"
import * as RaftLog from "../../raft/RaftLog.ts"
import type { RaftState } from "../../raft/RaftState.ts"
import { fail, type Invariant } from "../World.ts"

export const make = (): Invariant => ({
  name: "one server at a time",
  turned: ({ after, before, node }) => {
    if (after.role._tag !== "Leader" || before.role._tag !== "Leader" || before.term !== after.term) return
    for (const { index } of after.configs) if (index > before.log.lastIndex) check(node.id, after, index)
  }
})

const check = (id: string, state: RaftState, index: number): void => {
  const at = state.configs.findIndex((config) => config.index === index)
  const [before, config] = [state.configs[at - 1], state.configs[at]]
  // A snapshot may have replaced the entry in the meantime.
  if (!before || !config) return
  if (before.index > state.commitIndex) fail(`${id} changes the membership before entry ${before.index} is committed`)
  if (RaftLog.termAt(state.log, state.commitIndex) !== state.term) {
    fail(`${id} changes the membership before an entry of term ${state.term} is committed`)
  }
  const changes = [
    ...removedVoters(before.membership, config.membership),
    ...removedVoters(config.membership, before.membership)
  ]
  if (changes.length > 1) fail(`${id} changes the voters ${changes.join(" and ")} at once`)
}

/**
 * Returns the voters of membership `one` that are not voters of membership `other`. Recording a voter's store ID for
 * the first time does not count as a change, because that voter could not vote before.
 */
const removedVoters = (one: Membership, other: Membership): ReadonlyArray<string> =>
  one.members.filter((member) =>
    member.voter &&
    !other.members.some(({ nodeId, storeId, voter }) =>
      voter && nodeId === member.nodeId && (storeId === member.storeId || storeId === null || member.storeId === null)
    )
  ).map(({ nodeId, storeId }) => `${nodeId}=${storeId}`)
