/** Chapter 7: adding and removing nodes while the cluster runs. */
import { isRemoved } from "../../raft/RaftState.ts"
import { hasAll, isSettled, leaderOf, leadersOf, learnersOf, votersOf } from "../Seen.ts"
import { type Chapter, elected, first, nothing } from "./Chapter.ts"
import { rules } from "./Rules.ts"

export const members: Chapter = {
  id: "members",
  scene: "logs",
  title: "Membership changes",
  intro: "Machines are replaced while the cluster runs. The list of members is stored in the log, like " +
    "everything else.",
  begins: elected,
  steps: [
    {
      ask: "Add a node, using the button below the diagram.",
      showMe: () => [["add"]],
      isDone: (world) => learnersOf(world).length > 0 && isSettled(world) && hasAll(world),
      seen: "The new node has received the entire log. It is a learner without a vote, because a quorum should not " +
        "depend on a node that is still catching up."
    },
    {
      ask: "Wait until it becomes a voter.",
      showMe: nothing,
      isDone: (world) => votersOf(world).length > 5 && isSettled(world),
      seen: "Another entry has promoted it to voter. A quorum is now four of six."
    },
    {
      ask: "Remove the leader.",
      showMe: (world) => first(leadersOf(world).slice(0, 1), "remove"),
      isDone: (world) =>
        votersOf(world).length === 5 && leaderOf(world) !== undefined &&
        world.nodes.some(({ isUp, state }) => !isUp && isRemoved(state)),
      seen: "It remained the leader until its own removal was committed. It then transferred leadership to another " +
        "node and stopped."
    }
  ],
  rules: [rules.oneByOne, rules.learner, rules.leaving]
}
