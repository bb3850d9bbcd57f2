/** Chapter 1: what happens when the leader dies. */
import type { World } from "../World.ts"
import { down, isLeader, leaderOf, leadersOf } from "../WorldQueries.ts"
import { type Chapter, elected, first, noActions } from "./Chapter.ts"
import { rules } from "./RaftRuleReferences.ts"

/** Detects a split vote: at least two nodes are candidates in the same term, and every running node has voted. */
const isSplit = ({ nodes }: World): boolean => {
  const running = nodes.filter(({ isUp }) => isUp)
  const candidates = running.filter(({ state }) => state.role._tag === "Candidate")
  const term = candidates[0]?.state.term
  return candidates.length >= 2 && running.every(({ state }) => state.term === term && state.votedFor !== null)
}

const hasDead = (world: World): boolean => down(world).some(({ state }) => isLeader(state))

export const election: Chapter = {
  id: "election",
  scene: "nodes",
  title: "Leader election",
  intro: "Raft keeps five nodes in agreement, so that some of them can fail. One node is the leader and sends " +
    "heartbeats to the others, the followers. Each follower has an election timer, drawn as a ring, which " +
    "every heartbeat resets.",
  initial: elected,
  steps: [
    {
      prompt: "Click the leader and kill it.",
      showMe: (world) => first(leadersOf(world), "kill"),
      isDone: (world) =>
        hasDead(world) && leaderOf(world) === undefined &&
        !world.scheduled.some(({ task }) => task._tag === "Arrival" && down(world).some(({ id }) => id === task.from)),
      explanation: "Nothing notifies the followers. The heartbeats simply stop, and their timers run down."
    },
    {
      prompt: "Wait for the first timer to expire.",
      showMe: noActions,
      isDone: (world) => (leaderOf(world)?.state.term ?? 0) > 1,
      explanation:
        "That node started a new term: a number that increases with each election, shown here as a color. It " +
        "requested votes from all other nodes. Three of five votes are a majority, so it is now the leader."
    },
    {
      prompt: "Kill this leader too. Then press “Expire two timers”, below the diagram.",
      showMe: (world) => [...first(leadersOf(world), "kill"), ["tie"]],
      isDone: isSplit,
      explanation:
        "Two nodes are candidates in the same term, and each has voted for itself. No node votes twice in a " +
        "term, so neither gets three votes: this is a split vote."
    },
    {
      prompt: "Wait while both retry, each after a random delay.",
      showMe: noActions,
      isDone: (world) => leaderOf(world) !== undefined,
      explanation:
        "One of them was faster this time, and won a later term. Randomized timers are enough to resolve a " +
        "split vote."
    }
  ],
  rules: [rules.timeout, rules.oneVote, rules.preVote, rules.upToDate]
}
