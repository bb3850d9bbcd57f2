/** Chapter 3: how an entry is replicated from the leader's log to all others. */
import { holds, isFullyReplicated, isQueued, leaderOf, runningFollowers } from "../WorldQueries.ts"
import { type Chapter, elected, first } from "./Chapter.ts"
import { rules } from "./RaftRuleReferences.ts"

export const replication: Chapter = {
  id: "replication",
  scene: "clients",
  title: "Log replication",
  intro: "Below the diagram, each row shows the log of one node. A dashed entry is one that the node does not " +
    "yet know to be committed.",
  initial: elected,
  steps: [
    {
      prompt: "Let ann request the lock, and follow her entry.",
      showMe: () => [["acquire", "ann"]],
      isDone: (world) => holds(world, "ann"),
      explanation:
        "The leader sent the entry to every follower. Two of them acknowledged it, which makes three replicas. " +
        "The leader then committed the entry, and ann holds the lock."
    },
    {
      prompt: "Freeze a follower, and let bob request the lock.",
      showMe: (world) => [...first(runningFollowers(world), "freeze"), ["acquire", "bob"]],
      isDone: (world) =>
        isQueued(world, "bob") &&
        world.nodes.some(({ isFrozen, state }) =>
          isFrozen && state.log.lastIndex < (leaderOf(world)?.state.commitIndex ?? 0)
        ),
      explanation:
        "The other nodes do not wait for the frozen one, because they form a quorum without it. bob already has" +
        " his position in the queue, although the frozen node has not seen his request."
    },
    {
      prompt: "Resume the frozen node.",
      showMe: (world) => first(world.nodes.filter(({ isFrozen }) => isFrozen), "thaw"),
      isDone: (world) => world.nodes.every(({ isFrozen }) => !isFrozen) && isFullyReplicated(world),
      explanation: "It received the missing entries in order. Its log now matches all the others."
    }
  ],
  rules: [rules.matching, rules.commit, rules.durable]
}
