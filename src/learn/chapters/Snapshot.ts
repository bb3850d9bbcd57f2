/** Chapter 6: how snapshots keep the log from growing forever. */
import {
  down,
  hasLaggingDeadNode,
  isFullyReplicated,
  isQueued,
  leaderOf,
  leadersOf,
  runningFollowers
} from "../WorldQueries.ts"
import { type Chapter, elected, first } from "./Chapter.ts"
import { rules } from "./RaftRuleReferences.ts"

export const snapshot: Chapter = {
  id: "snapshot",
  scene: "clients",
  title: "Snapshots",
  intro: "A log cannot grow forever. A node therefore saves the state that its entries have produced as a " +
    "snapshot, and deletes those entries.",
  initial: elected,
  steps: [
    {
      prompt: "Kill a follower, and let ann and bob request the lock.",
      showMe: (world) => [
        ...first(runningFollowers(world), "kill", 1 - down(world).length),
        ["acquire", "ann"],
        ["acquire", "bob"]
      ],
      isDone: (world) => hasLaggingDeadNode(world) && isQueued(world, "bob"),
      explanation:
        "The log keeps growing, because even a session renewal needs an entry. The dead node has none of these " +
        "entries."
    },
    {
      prompt: "Let the leader take a snapshot.",
      showMe: (world) => first(leadersOf(world).slice(0, 1), "snapshot"),
      isDone: (world) =>
        down(world).some(({ state }) => state.log.lastIndex < (leaderOf(world)?.state.log.start.index ?? 0)),
      explanation: "The gray entries are gone from the leader’s log, including the next one that the dead node needs."
    },
    {
      prompt: "Restart the dead node.",
      showMe: (world) => first(down(world), "start"),
      isDone: (world) =>
        down(world).length === 0 && isFullyReplicated(world) &&
        world.nodes.some(({ state }) => state !== leaderOf(world)?.state && state.snapshot !== null),
      explanation: "It received the snapshot in place of the deleted entries, and the later entries as usual."
    }
  ],
  rules: [rules.compaction, rules.install]
}
