/** Chapter 7: adding and removing nodes while the cluster runs. */
import { isRemoved } from "../../raft/RaftState.ts"
import { isFullyReplicated, isMembershipCommitted, leaderOf, leadersOf, learnersOf, votersOf } from "../WorldQueries.ts"
import { type Chapter, elected, first, noActions } from "./Chapter.ts"
import { rules } from "./RaftRuleReferences.ts"

export const members: Chapter = {
  id: "members",
  scene: "logs",
  title: "Membership changes",
  intro: "Machines are replaced while the cluster runs. The list of members is stored in the log, like " +
    "everything else.",
  initial: elected,
  steps: [
    {
      prompt: "Add a node, using the button below the diagram.",
      showMe: () => [["add"]],
      isDone: (world) => learnersOf(world).length > 0 && isMembershipCommitted(world) && isFullyReplicated(world),
      explanation:
        "The new node has received the entire log. It is a learner without a vote, because a quorum should not " +
        "depend on a node that is still catching up."
    },
    {
      prompt: "Wait until it becomes a voter.",
      showMe: noActions,
      isDone: (world) => votersOf(world).length > 5 && isMembershipCommitted(world),
      explanation: "Another entry has promoted it to voter. A quorum is now four of six."
    },
    {
      prompt: "Remove the leader.",
      showMe: (world) => first(leadersOf(world).slice(0, 1), "remove"),
      isDone: (world) =>
        votersOf(world).length === 5 && leaderOf(world) !== undefined &&
        world.nodes.some(({ isUp, state }) => !isUp && isRemoved(state)),
      explanation:
        "It remained the leader until its own removal was committed. It then transferred leadership to another " +
        "node and stopped."
    }
  ],
  rules: [rules.oneByOne, rules.learner, rules.leaving]
}
