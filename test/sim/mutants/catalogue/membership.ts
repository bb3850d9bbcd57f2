/**
 * Bugs in membership changes. Most need a change, a crash and an election in a specific order.
 */
import type { Mutant } from "../Mutant.ts"

export const membershipMutants: ReadonlyArray<Mutant> = [
  {
    name: "a mere majority of the listed nodes bootstraps a cluster",
    file: "raft/Election.ts",
    from: " && Bootstrap.awaited(state, votes).length === 0",
    to: ""
  },
  {
    name: "membership changes overlap",
    file: "raft/MembershipChangeRule.ts",
    from: "(configs.at(-1)?.index ?? Infinity) <= commitIndex && ",
    to: ""
  },
  {
    name: "the membership changes before an entry of the term is committed",
    file: "raft/MembershipChangeRule.ts",
    from: " && role.opening <= commitIndex",
    to: ""
  },
  {
    name: "a membership takes effect only when committed",
    file: "raft/RaftState.ts",
    from: "  state.configs.at(-1)?.membership.members ?? state.initialMembers",
    to: "  (state.configs.findLast(({ index }) => index <= state.commitIndex) ?? state.configs[0])?.membership" +
      ".members ??\n    state.initialMembers"
  },
  {
    name: "a membership survives the truncation of its entry",
    file: "raft/RaftState.ts",
    from: "configs: state.configs.filter((config) => config.index <= index)",
    to: "configs: state.configs"
  },
  {
    name: "a node that returns with a new disk remains a voter",
    file: "raft/JoinRequests.ts",
    from: "voter: false, storeId }",
    to: "voter: memberOf(state, nodeId)?.voter ?? false, storeId }"
  },
  {
    name: "the last reachable voters can be removed",
    file: "raft/MembershipChanges.ts",
    from: "ChangeRule.keepsMajority(state, changed(state, change).members) ? null",
    to: "state.commitIndex > 0 ? null"
  },
  {
    name: "a leader that is being removed counts itself",
    file: "raft/Quorum.ts",
    from: "    .toSorted((a, b) => b - a)",
    to: "    .concat(memberOf(state, state.self) ? [] : [valueOf(state.self)])\n    .toSorted((a, b) => b - a)"
  },
  {
    name: "a node accepts messages only from known leaders",
    file: "raft/NonMemberMessages.ts",
    from: "    case \"InstallSnapshot\":\n      return true",
    to: "    case \"InstallSnapshot\":\n      return false"
  }
]
