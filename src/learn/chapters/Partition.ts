/** Chapter 4: two simultaneous leaders, only one of which can commit. */
import type { World } from "../World.ts"
import { holds, isFullyReplicated, isLeader, isolatedNode, leaderOf, leadersOf } from "../WorldQueries.ts"
import { type Chapter, elected, first, noActions } from "./Chapter.ts"
import { rules } from "./RaftRuleReferences.ts"

const isIsolatedLeader = (world: World): boolean => {
  const alone = isolatedNode(world)
  return alone !== undefined && isLeader(alone.state)
}

export const partition: Chapter = {
  id: "cut-off",
  scene: "clients",
  title: "Network partition",
  intro: "The network fails. The leader is still running, still believes that it is the leader, and is still " +
    "reachable by clients. Can it do any harm?",
  initial: elected,
  steps: [
    {
      prompt: "Partition the leader, and immediately let ann request the lock.",
      showMe: (world) => [...first(leadersOf(world).slice(0, 1), "isolate"), ["acquire", "ann"]],
      isDone: (world) =>
        isIsolatedLeader(world) && !holds(world, "ann") &&
        isolatedNode(world)!.state.log.lastIndex > isolatedNode(world)!.state.commitIndex,
      explanation:
        "The leader has appended her request to its log. The entry stays dashed, because it cannot reach any " +
        "follower. ann therefore gets no response."
    },
    {
      prompt: "Watch the other four nodes.",
      showMe: noActions,
      isDone: (world) => isIsolatedLeader(world) && leadersOf(world).length === 2,
      explanation:
        "There are now two leaders at once, each in its own term! But a majority follows only one of them, and " +
        "the other cannot commit anything."
    },
    {
      prompt: "Wait until the old leader notices.",
      showMe: noActions,
      isDone: (world) => isolatedNode(world) !== undefined && !isIsolatedLeader(world) && holds(world, "ann"),
      explanation:
        "It has not heard from a quorum for a while, so it stepped down. Meanwhile, ann retried with the new " +
        "leader and holds the lock."
    },
    {
      prompt: "Heal the network, and watch the old leader’s log.",
      showMe: () => [["mend"]],
      isDone: (world) =>
        world.cuts.length === 0 && isFullyReplicated(world) &&
        world.nodes.every(({ state }) => state.term === leaderOf(world)?.state.term),
      explanation:
        "Its dashed entry was overwritten by entries from the later term. It was never committed, so no client " +
        "received a response that is now wrong."
    }
  ],
  rules: [rules.newerTerm, rules.quorumCheck, rules.conflict, rules.upToDate]
}
