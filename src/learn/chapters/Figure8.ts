/**
 * Chapter 8: Figure 8 of the Raft paper. An entry from an earlier term can be stored on a majority and still be
 * overwritten, so a leader counts replicas only for entries from its own term.
 */
import type { UserAction } from "../UserActions.ts"
import type { World } from "../World.ts"
import { holds, isFullyReplicated, leaderOf, nodesWithEntry } from "../WorldQueries.ts"
import type { Chapter } from "./Chapter.ts"
import { rules } from "./RaftRuleReferences.ts"

/** The user actions that reproduce Figure 8 of the Raft paper, where S1 is node1 and S5 is node5. */
const before: ReadonlyArray<readonly [at: number, ...actions: ReadonlyArray<UserAction>]> = [
  // (a) node1 leads term 1 and replicates ann's entry only to node2.
  [15, ["timeout", "node1"]],
  [110, ["cut", "node1", "node3"], ["cut", "node1", "node4"], ["cut", "node1", "node5"], ["acquire", "ann"]],
  [140, ["kill", "node1"], ["kill", "node2"], ["mend"]],
  // (b) node5 leads term 2. Its first entry is not replicated.
  [251, ["timeout", "node5"]],
  [308, ["isolate", "node5"], ["kill", "node5"], ["kill", "node4"]],
  // (c) node1 leads term 3 and replicates ann's entry to node3, which makes three replicas.
  [328, ["mend"], ["start", "node1"], ["start", "node2"]],
  [342, ["timeout", "node1"]],
  [372, ["timeout", "node1"]],
  [470.5, ["kill", "node3"]]
]

/** The log index at which terms 1 and 2 wrote different entries. */
export const conflictIndex = 2

const isCommitted = (world: World, term: number): boolean =>
  (leaderOf(world)?.state.commitIndex ?? 0) > conflictIndex &&
  nodesWithEntry(world, conflictIndex, term).includes(leaderOf(world)!)

const act = (verb: string, ...nodes: ReadonlyArray<number>): ReadonlyArray<UserAction> =>
  nodes.map((node) => [verb, `node${node}`])

export const figure8: Chapter = {
  id: "figure-8",
  scene: "clients",
  title: "Replicated but lost",
  intro: "This is Raft’s best-known pitfall, Figure 8 in the paper. node1 has replicated ann’s entry to two " +
    "followers, so it is on three of five disks. But node1 wrote it in term 1, and now leads term 3. The " +
    "entry stays dashed. Why is it not committed?",
  initial: {
    seed: 1,
    time: 500,
    script: before.flatMap(([at, ...actions]) => actions.map((action) => ({ at, action })))
  },
  steps: [
    {
      prompt: "Kill node1 and node2, and start the other three.",
      showMe: () => [...act("kill", 1, 2), ...act("start", 3, 4, 5)],
      isDone: (world) => leaderOf(world)?.id === "node5" && nodesWithEntry(world, conflictIndex, 1).length === 2,
      explanation:
        "node5 wins, because its last entry is from term 2 and those of the other voters are older. It has " +
        "overwritten ann’s entry on node3 with its own."
    },
    {
      prompt: "Restart node1 and node2.",
      showMe: () => act("start", 1, 2),
      isDone: (world) =>
        world.nodes.every(({ isUp }) => isUp) && isFullyReplicated(world) &&
        nodesWithEntry(world, conflictIndex, 2).length === 5,
      explanation:
        "The entry was on three disks, and is now on none. If node1 had counted replicas and granted ann the " +
        "lock, she would have lost it silently."
    },
    {
      prompt: "Go back to the start of this chapter, and start node3 instead.",
      isFromStart: true,
      showMe: () => act("start", 3),
      isDone: (world) => isCommitted(world, 1) && holds(world, "ann"),
      explanation:
        "The leader has also replicated an entry from its own term to a majority. That entry is committed, and " +
        "with it all earlier entries. ann therefore holds the lock."
    },
    {
      prompt: "Kill the leader, and start node4 and node5. Can node5 win again?",
      showMe: (world) => [["kill", leaderOf(world)?.id ?? "node1"], ...act("start", 4, 5)],
      isDone: (world) =>
        world.nodes.filter(({ isUp }) => isUp).length === 4 && isCommitted(world, 1) && isFullyReplicated(world) &&
        nodesWithEntry(world, conflictIndex, 1).length === 5,
      explanation:
        "No: a majority has a newer entry than any of node5’s, and will not vote for it. Committed entries are " +
        "never lost. ann’s entry is now on every disk."
    }
  ],
  rules: [rules.commit, rules.upToDate]
}
