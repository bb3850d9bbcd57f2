/** Chapter 4: two simultaneous leaders, only one of which can commit. */
import { cutOff, hasAll, holds, leaderOf, leadersOf, leads } from "../Seen.ts"
import type { World } from "../World.ts"
import { type Chapter, elected, first, nothing } from "./Chapter.ts"
import { rules } from "./Rules.ts"

const leadsAlone = (world: World): boolean => {
  const alone = cutOff(world)
  return alone !== undefined && leads(alone.state)
}

export const cutOffLeader: Chapter = {
  id: "cut-off",
  scene: "clients",
  title: "Network partition",
  intro: "The network fails. The leader is still running, still believes that it is the leader, and is still " +
    "reachable by clients. Can it do any harm?",
  begins: elected,
  steps: [
    {
      ask: "Partition the leader, and immediately let ann request the lock.",
      showMe: (world) => [...first(leadersOf(world).slice(0, 1), "isolate"), ["acquire", "ann"]],
      isDone: (world) =>
        leadsAlone(world) && !holds(world, "ann") &&
        cutOff(world)!.state.log.lastIndex > cutOff(world)!.state.commitIndex,
      seen: "The leader has appended her request to its log. The entry stays dashed, because it cannot reach any " +
        "follower. ann therefore gets no response."
    },
    {
      ask: "Watch the other four nodes.",
      showMe: nothing,
      isDone: (world) => leadsAlone(world) && leadersOf(world).length === 2,
      seen: "There are now two leaders at once, each in its own term! But a majority follows only one of them, and " +
        "the other cannot commit anything."
    },
    {
      ask: "Wait until the old leader notices.",
      showMe: nothing,
      isDone: (world) => cutOff(world) !== undefined && !leadsAlone(world) && holds(world, "ann"),
      seen: "It has not heard from a quorum for a while, so it stepped down. Meanwhile, ann retried with the new " +
        "leader and holds the lock."
    },
    {
      ask: "Heal the network, and watch the old leader’s log.",
      showMe: () => [["mend"]],
      isDone: (world) =>
        world.cuts.length === 0 && hasAll(world) &&
        world.nodes.every(({ state }) => state.term === leaderOf(world)?.state.term),
      seen: "Its dashed entry was overwritten by entries from the later term. It was never committed, so no client " +
        "received a response that is now wrong."
    }
  ],
  rules: [rules.newerTerm, rules.quorumCheck, rules.conflict, rules.upToDate]
}
