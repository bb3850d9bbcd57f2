/** Chapter 2: how many nodes may fail. Introduces locks, logs and entries. */
import { timings } from "../World.ts"
import { down, holds, isFullyReplicated, isQueued, leaderOf, runningFollowers, unansweredFor } from "../WorldQueries.ts"
import { type Chapter, elected, first } from "./Chapter.ts"
import { rules } from "./RaftRuleReferences.ts"

/** How long a request must go unanswered before the user can tell that it is stuck: two round trips, plus a margin. */
const responseMillis = 5 * timings.delay

export const quorum: Chapter = {
  id: "majority",
  scene: "clients",
  title: "Quorum",
  intro: "The nodes manage a lock, which only one client can hold at a time. ann, bob and cyd are clients. Each " +
    "request becomes an entry in the log, a list that every node stores on disk. How many nodes can fail?",
  initial: elected,
  steps: [
    {
      prompt: "Kill two followers.",
      showMe: (world) => first(runningFollowers(world), "kill", 2 - down(world).length),
      isDone: (world) => down(world).length >= 2 && leaderOf(world) !== undefined,
      explanation: "Three of five nodes remain, which is still a majority, or quorum."
    },
    {
      prompt: "Click ann and let her request the lock.",
      showMe: () => [["acquire", "ann"]],
      isDone: (world) => down(world).length >= 2 && holds(world, "ann"),
      explanation:
        "The leader appended her request to its log, and two followers replicated it. With three replicas the " +
        "entry was committed, which makes it permanent. Only then did ann get the lock."
    },
    {
      prompt: "Kill a third node, and let bob request the lock too.",
      showMe: (world) => [...first(runningFollowers(world), "kill", 3 - down(world).length), ["acquire", "bob"]],
      isDone: (world) => down(world).length >= 3 && unansweredFor(world, "bob") > responseMillis,
      explanation: "bob gets no response. Two nodes must not decide anything: the other three could be behind a " +
        "partition, deciding differently."
    },
    {
      prompt: "Restart one node.",
      showMe: (world) => first(down(world), "start"),
      isDone: (world) =>
        down(world).length <= 2 && isQueued(world, "bob") && holds(world, "ann") && isFullyReplicated(world),
      explanation:
        "With three nodes, the cluster recovers automatically. ann still holds the lock, and bob is waiting in " +
        "the queue. No committed entry is lost, because any two majorities share a node."
    }
  ],
  rules: [rules.commit, rules.quorum, rules.quorumCheck]
}
