/**
 * The clicks of a user who follows each prompt manually: one at a time, and not always on the nodes that "Show me"
 * picks.
 */
import type { UserAction } from "../../src/learn/UserActions.ts"
import type { World } from "../../src/learn/World.ts"
import { down, isRunning, leaderOf, runningFollowers } from "../../src/learn/WorldQueries.ts"
import type { Rng } from "../../src/sim/Rng.ts"

type Click = (world: World, rng: Rng) => UserAction

const any = (verb: string, among: (world: World) => ReadonlyArray<{ readonly id: string }>): Click => (world, rng) => [
  verb,
  rng.pick(among(world)).id
]
const leader = (verb: string): Click => (world) => [verb, leaderOf(world)!.id]
const just = (...actions: ReadonlyArray<UserAction>): ReadonlyArray<Click> => actions.map((action) => () => action)
const each = (verb: string, ...nodes: ReadonlyArray<string>) => just(...nodes.map((node): UserAction => [verb, node]))

export const clicks: Readonly<Record<string, ReadonlyArray<Click>>> = {
  "Click the leader and kill it.": [leader("kill")],
  "Wait for the first timer to expire.": [],
  "Kill this leader too. Time then stops until you press “Expire two timers”, below the diagram.": [
    leader("kill"),
    ...just(["tie"])
  ],
  "Wait for the election.": [],
  "Kill two followers.": [any("kill", runningFollowers), any("kill", runningFollowers)],
  "Click ann and let her request the lock.": just(["acquire", "ann"]),
  "Kill a third node, and let bob request the lock too.": [
    any("kill", ({ nodes }) => nodes.filter(isRunning)),
    ...just(["acquire", "bob"])
  ],
  "Restart one node.": [any("start", down)],
  "Let ann request the lock, and follow her entry.": just(["acquire", "ann"]),
  "Freeze a follower, and let bob request the lock.": [any("freeze", runningFollowers), ...just(["acquire", "bob"])],
  "Resume the frozen node.": [any("thaw", ({ nodes }) => nodes.filter(({ isFrozen }) => isFrozen))],
  "Partition the leader, and immediately let ann request the lock.": [
    leader("isolate"),
    ...just(["acquire", "ann"])
  ],
  "Watch the other four nodes.": [],
  "Wait until the old leader notices.": [],
  "Heal the network, and watch the old leader’s log.": just(["mend"]),
  "Let ann request the lock.": just(["acquire", "ann"]),
  "Let bob request it too.": just(["acquire", "bob"]),
  "Pause ann, and wait until her session expires.": just(["pause", "ann"]),
  "Resume ann, who was just about to write.": just(["resume", "ann"]),
  "Kill a follower, and let ann and bob request the lock.": [
    any("kill", runningFollowers),
    ...just(["acquire", "ann"], ["acquire", "bob"])
  ],
  "Let the leader take a snapshot.": [leader("snapshot")],
  "Restart the dead node.": [any("start", down)],
  "Add a node, using the button below the diagram.": just(["add"]),
  "Wait until it becomes a voter.": [],
  "Remove the leader.": [leader("remove")],
  "Kill node1 and node2, and start the other three.": [
    ...each("kill", "node1", "node2"),
    ...each("start", "node3", "node4", "node5")
  ],
  "Restart node1 and node2.": each("start", "node1", "node2"),
  "Go back to the start of this chapter, and start node3 instead.": each("start", "node3"),
  "Kill the leader, and start node4 and node5. Can node5 win again?": [
    leader("kill"),
    ...each("start", "node4", "node5")
  ]
}
