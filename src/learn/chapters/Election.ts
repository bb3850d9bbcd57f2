/** Chapter 1: what happens when the leader dies. */
import { down, leaderOf, leadersOf, leads } from "../Seen.ts"
import type { World } from "../World.ts"
import { type Chapter, elected, first, nothing } from "./Chapter.ts"
import { rules } from "./Rules.ts"

/** Two nodes are candidates in the same term, and every running node has voted. */
const isSplit = ({ nodes }: World): boolean => {
  const able = nodes.filter(({ isUp }) => isUp)
  const candidates = able.filter(({ state }) => state.role._tag === "Candidate")
  const term = candidates[0]?.state.term
  return candidates.length >= 2 && able.every(({ state }) => state.term === term && state.votedFor !== null)
}

const hasDead = (world: World): boolean => down(world).some(({ state }) => leads(state))

export const election: Chapter = {
  id: "election",
  scene: "nodes",
  title: "Leader election",
  intro: "Raft keeps five nodes in agreement, so that some of them can fail. One node is the leader and sends " +
    "heartbeats to the others, the followers. Each follower has an election timer, drawn as a ring, which " +
    "every heartbeat resets.",
  begins: elected,
  steps: [
    {
      ask: "Click the leader and kill it.",
      showMe: (world) => first(leadersOf(world), "kill"),
      isDone: (world) =>
        hasDead(world) && leaderOf(world) === undefined &&
        !world.due.some(({ what }) => what._tag === "Arrival" && down(world).some(({ id }) => id === what.from)),
      seen: "Nothing notifies the followers. The heartbeats simply stop, and their timers run down."
    },
    {
      ask: "Wait for the first timer to expire.",
      showMe: nothing,
      isDone: (world) => (leaderOf(world)?.state.term ?? 0) > 1,
      seen: "That node started a new term: a number that increases with each election, shown here as a color. It " +
        "requested votes from all other nodes. Three of five votes are a majority, so it is now the leader."
    },
    {
      ask: "Kill this leader too. Then press “Expire two timers”, below the diagram.",
      showMe: (world) => [...first(leadersOf(world), "kill"), ["tie"]],
      isDone: isSplit,
      seen: "Two nodes are candidates in the same term, and each has voted for itself. No node votes twice in a " +
        "term, so neither gets three votes: this is a split vote."
    },
    {
      ask: "Wait while both retry, each after a random delay.",
      showMe: nothing,
      isDone: (world) => leaderOf(world) !== undefined,
      seen: "One of them was faster this time, and won a later term. Randomized timers are enough to resolve a " +
        "split vote."
    }
  ],
  rules: [rules.timeout, rules.oneVote, rules.preVote, rules.upToDate]
}
