/** Chapter 1: what happens when the leader dies. */
import type { World } from "../World.ts"
import { down, isLeader, leaderOf, leadersOf } from "../WorldQueries.ts"
import { type Chapter, elected, first, noActions } from "./Chapter.ts"
import { rules } from "./RaftRuleReferences.ts"

const hasLostSecondLeader = (world: World): boolean => down(world).length >= 2 && leaderOf(world) === undefined

/** Whether a pre-candidate has yielded to a rival after the second leader has died. */
const isTieBroken = (world: World): boolean =>
  hasLostSecondLeader(world) &&
  world.nodes.some(({ isUp, state: { role } }) => isUp && role._tag === "PreCandidate" && role.yielded === "now")

/** Whether the next timer to expire would elect a leader, after which no tie is possible. */
const awaitsTie = (world: World): boolean =>
  hasLostSecondLeader(world) && world.nodes.every(({ isUp, state: { role } }) => !isUp || role._tag === "Follower")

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
      prompt: "Kill this leader too. Time then stops until you press “Expire two timers”, below the diagram.",
      showMe: (world) => [...first(leadersOf(world), "kill"), ["tie"]],
      isDone: isTieBroken,
      awaitsUser: awaitsTie,
      explanation:
        "If both became candidates, each would vote for itself and neither would get three votes: a split vote. " +
        "Both first request pre-votes, so they discover the tie, and one yields."
    },
    {
      prompt: "Wait for the election.",
      showMe: noActions,
      isDone: (world) => leaderOf(world) !== undefined,
      explanation: "The other node won in a single term. " +
        "If a vote does split, the nodes retry when their randomized timers expire."
    }
  ],
  rules: [rules.timeout, rules.oneVote, rules.preVote, rules.upToDate]
}
