/**
 * For each sentence in the chapters' explanations, the condition that the simulated cluster must satisfy. The page
 * therefore cannot describe something that it does not show.
 */
import { conflictIndex } from "../../src/learn/chapters/Figure8.ts"
import { lossPoint } from "../../src/learn/Network.ts"
import { commandsOf } from "../../src/learn/StateMachine.ts"
import { clientOf, type Node, nodeOf, type World } from "../../src/learn/World.ts"
import {
  down,
  holds,
  isFullyReplicated,
  isLeader,
  isolatedNode,
  isQueued,
  isRunning,
  leaderOf,
  leadersOf,
  learnersOf,
  lockOf,
  nodesWithEntry,
  votersOf
} from "../../src/learn/WorldQueries.ts"
import { logIndex } from "../../src/raft/Entry.ts"
import * as RaftLog from "../../src/raft/RaftLog.ts"
import { isRemoved, quorumOf } from "../../src/raft/RaftState.ts"

/** The states of the cluster from a step's prompt to its completion. */
export interface Trace {
  readonly worlds: ReadonlyArray<World>
  readonly now: World
}

type Claim = (trace: Trace) => boolean

const ever = (predicate: (world: World) => boolean): Claim => ({ worlds }) => worlds.some(predicate)
const now = (predicate: (world: World) => boolean): Claim => (trace) => predicate(trace.now)
const never = (predicate: (world: World) => boolean): Claim => ({ worlds }) => !worlds.some(predicate)
const all = (...claims: ReadonlyArray<Claim>): Claim => (trace) => claims.every((claim) => claim(trace))

const termOf = (world: World): number => leaderOf(world)?.state.term ?? 0
const votesFor = ({ nodes }: World, { id, state }: Node): number =>
  nodes.filter((node) => node.state.term === state.term && node.state.votedFor === id).length
const entriesOf = ({ state: { log } }: Node) => RaftLog.slice(log, logIndex(1), log.lastIndex)

/** The index of the client's acquire entry in this node's log, or 0. */
const acquireIndexOf = (node: Node | undefined, name: string): number =>
  node === undefined ?
    0 :
    entriesOf(node).find((entry) =>
      commandsOf(entry).some((command) => command._tag === "Acquire" && command.session.startsWith(`${name}-`))
    )?.index ?? 0

const replicasOf = (world: World, name: string): number =>
  world.nodes.filter((node) => acquireIndexOf(node, name) > 0).length
const isCommitted = (world: World, name: string): boolean => {
  const leader = leaderOf(world)
  return acquireIndexOf(leader, name) > 0 && acquireIndexOf(leader, name) <= leader!.state.commitIndex
}
const frozen = ({ nodes }: World) => nodes.find(({ isFrozen }) => isFrozen)
const isMinority = (world: World): boolean =>
  world.nodes.filter(isRunning).length < quorumOf((leaderOf(world) ?? world.nodes[0]!).state)
const isInFlight = (kind: string, sender: (from: string) => boolean) => (world: World): boolean =>
  world.scheduled.some(({ task }) => task._tag === "Arrival" && task.message._tag === kind && sender(task.from))
const agrees = ({ nodes }: World): boolean => {
  const texts = nodes.filter(({ isUp }) => isUp).map((node) => JSON.stringify(entriesOf(node)))
  return new Set(texts).size === 1
}
const tokens = ({ clients }: World): ReadonlyArray<number> => clients.map((client) => client.token)

export const claims: Readonly<Record<string, Claim>> = {
  // Leader election
  "Nothing notifies the followers.": now((world) =>
    !isInFlight("AppendEntries", (from) => !nodeOf(world, from)!.isUp)(world)
  ),
  "The heartbeats simply stop, and their timers run down.": now((world) =>
    leaderOf(world) === undefined &&
    world.nodes.every(({ electionTimer, isUp }) => !isUp || electionTimer.to > world.now)
  ),
  "That node started a new term: a number that increases with each election, shown here as a color.": (
    { now, worlds }
  ) => termOf(now) > Math.max(...worlds[0]!.nodes.map(({ state }) => state.term)),
  "It requested votes from all other nodes.": ever(isInFlight("RequestVote", () => true)),
  "Three of five votes are a majority, so it is now the leader.": now((world) =>
    votesFor(world, leaderOf(world)!) >= 3
  ),
  "If both became candidates, each would vote for itself and neither would get three votes: a split vote.": now(
    (world) => world.nodes.filter(isRunning).length === 3
  ),
  "Both first request pre-votes, so they discover the tie, and one yields.": now((world) => {
    const rivals = world.nodes.filter(isRunning).flatMap(({ state: { role } }) =>
      role._tag === "PreCandidate" ? role : []
    )
    return rivals.length >= 2 && rivals.some(({ yielded }) => yielded === "now")
  }),
  "The other node won in a single term.": ({ now, worlds }) =>
    termOf(now) === Math.max(...worlds[0]!.nodes.map(({ state }) => state.term)) + 1,
  "If a vote does split, the nodes retry when their randomized timers expire.": now((world) =>
    new Set(world.nodes.filter(isRunning).map(({ electionTimer: { from, to } }) => to - from)).size > 1
  ),

  // Quorum
  "Three of five nodes remain, which is still a majority, or quorum.": now((world) =>
    down(world).length === 2 && leaderOf(world) !== undefined
  ),
  "The leader appended her request to its log, and two followers replicated it.": now((world) =>
    replicasOf(world, "ann") >= 3
  ),
  "With three replicas the entry was committed, which makes it permanent.": now((world) => isCommitted(world, "ann")),
  "Only then did ann get the lock.": all(
    now((world) => holds(world, "ann")),
    never((world) => holds(world, "ann") && !isCommitted(world, "ann"))
  ),
  "bob gets no response.": now((world) => !clientOf(world, "bob")!.hasResponse && !holds(world, "bob")),
  "Two nodes must not decide anything: the other three could be behind a partition, deciding differently.": now(
    isMinority
  ),
  "With three nodes, the cluster recovers automatically.": now((world) =>
    leaderOf(world) !== undefined && !isMinority(world)
  ),
  "ann still holds the lock, and bob is waiting in the queue.": now((world) =>
    holds(world, "ann") && isQueued(world, "bob")
  ),
  "No committed entry is lost, because any two majorities share a node.": now((world) => isCommitted(world, "ann")),

  // Log replication
  "The leader sent the entry to every follower.": ever((world) =>
    world.scheduled.filter(({ task }) =>
      task._tag === "Arrival" && task.message._tag === "AppendEntries" && task.message.entries.length > 0
    ).length === 4
  ),
  "Two of them acknowledged it, which makes three replicas.": now((world) => replicasOf(world, "ann") >= 3),
  "The leader then committed the entry, and ann holds the lock.": now((world) =>
    isCommitted(world, "ann") && holds(world, "ann")
  ),
  "The other nodes do not wait for the frozen one, because they form a quorum without it.": now((world) =>
    frozen(world) !== undefined && isCommitted(world, "bob")
  ),
  "bob already has his position in the queue, although the frozen node has not seen his request.": now((world) =>
    isQueued(world, "bob") && acquireIndexOf(frozen(world), "bob") === 0
  ),
  "It received the missing entries in order.": ({ now, worlds }) => {
    const lengths = worlds.map((world) => nodeOf(world, frozen(worlds[0]!)!.id)!.state.log.lastIndex)
    return lengths.at(-1)! > lengths[0]! && lengths.every((length, at) => at === 0 || length >= lengths[at - 1]!) &&
      isFullyReplicated(now)
  },
  "Its log now matches all the others.": now(agrees),

  // Network partition
  "The leader has appended her request to its log.": now((world) => acquireIndexOf(isolatedNode(world), "ann") > 0),
  "The entry stays dashed, because it cannot reach any follower.": now((world) =>
    acquireIndexOf(isolatedNode(world), "ann") > isolatedNode(world)!.state.commitIndex &&
    replicasOf(world, "ann") === 1 &&
    world.scheduled.every(({ task }) =>
      task._tag !== "Arrival" || task.from !== isolatedNode(world)!.id ||
      nodeOf(world, task.to) === undefined || lossPoint(world, task) !== null
    )
  ),
  "ann therefore gets no response.": now((world) => !holds(world, "ann")),
  "There are now two leaders at once, each in its own term!": now((world) =>
    leadersOf(world).length === 2 && new Set(leadersOf(world).map(({ state }) => state.term)).size === 2
  ),
  "But a majority follows only one of them, and the other cannot commit anything.": now((world) =>
    leadersOf(world)[0] !== isolatedNode(world) &&
    acquireIndexOf(isolatedNode(world), "ann") > isolatedNode(world)!.state.commitIndex
  ),
  "It has not heard from a quorum for a while, so it stepped down.": now((world) =>
    !isLeader(isolatedNode(world)!.state)
  ),
  "Meanwhile, ann retried with the new leader and holds the lock.": now((world) =>
    clientOf(world, "ann")!.contact === leaderOf(world)?.id && holds(world, "ann")
  ),
  "Its dashed entry was overwritten by entries from the later term.": ({ now, worlds }) => {
    const old = isolatedNode(worlds[0]!)!
    const index = acquireIndexOf(old, "ann")
    const entry = RaftLog.entryAt(nodeOf(now, old.id)!.state.log, logIndex(index))
    return entry !== undefined && entry.term > RaftLog.entryAt(old.state.log, logIndex(index))!.term && agrees(now)
  },
  "It was never committed, so no client received a response that is now wrong.": ({ now, worlds }) =>
    acquireIndexOf(isolatedNode(worlds[0]!), "ann") > isolatedNode(worlds[0]!)!.state.commitIndex && holds(now, "ann"),

  // Fencing tokens
  "With the lock she received a number, the fencing token.": now((world) => clientOf(world, "ann")!.token > 0),
  "She sent it along with her write to the storage.": now(({ storage }) =>
    storage.writes.some(({ by, token }) => by === "ann" && token > 0)
  ),
  "He waits in the queue while ann holds the lock.": now((world) => isQueued(world, "bob") && holds(world, "ann")),
  "She did not renew her session.": all(
    now((world) => clientOf(world, "ann")!.isFrozen),
    now((world) => lockOf(world)?.view.holders.every(({ label }) => label !== "ann") === true)
  ),
  "bob now holds the lock with a higher token, and has written to the storage.": now((world) =>
    clientOf(world, "bob")!.token === Math.max(...tokens(world)) && world.storage.writes.at(-1)!.by === "bob"
  ),
  "ann still believes that she holds it.": now((world) => holds(world, "ann")),
  "The storage has seen a higher token, so it rejects her write.": now(({ storage }) =>
    storage.writes.some(({ by, isRejected, token }) => by === "ann" && isRejected && token < storage.highest)
  ),
  "No clock or lock service could have stopped that write: she sent it before she could know.": ever((
    world
  ) => isInFlight("Write", (from) => from === "ann")(world) && holds(world, "ann")),

  // Snapshots
  "The log keeps growing, because even a session renewal needs an entry.": now((world) =>
    entriesOf(leaderOf(world)!).some((entry) => commandsOf(entry)[0]?._tag === "RenewSession")
  ),
  "The dead node has none of these entries.": now((world) =>
    down(world).some((node) => acquireIndexOf(node, "ann") === 0)
  ),
  "The gray entries are gone from the leader’s log, including the next one that the dead node needs.": now((
    world
  ) => leaderOf(world)!.state.log.start.index > down(world)[0]!.state.log.lastIndex),
  "It received the snapshot in place of the deleted entries, and the later entries as usual.": all(
    ever(isInFlight("InstallSnapshot", () => true)),
    now(isFullyReplicated)
  ),

  // Membership changes
  "The new node has received the entire log.": now((world) =>
    nodeOf(world, learnersOf(world)[0]!)!.state.log.lastIndex === leaderOf(world)!.state.log.lastIndex
  ),
  "It is a learner without a vote, because a quorum should not depend on a node that is still catching up.": now((
    world
  ) => votersOf(world).length === 5),
  "Another entry has promoted it to voter.": now((world) => votersOf(world).includes("node6")),
  "A quorum is now four of six.": now((world) => quorumOf(leaderOf(world)!.state) === 4),
  "It remained the leader until its own removal was committed.": ({ now, worlds }) => {
    const { id } = leaderOf(worlds[0]!)!
    const last = worlds.findLast((world) => isLeader(nodeOf(world, id)!.state))!
    return nodeOf(now, id)!.state.configs.at(-1)!.index <= nodeOf(last, id)!.state.commitIndex + 1
  },
  "It then transferred leadership to another node and stopped.": all(
    ever(isInFlight("TimeoutNow", () => true)),
    now((world) => world.nodes.some(({ isUp, state }) => !isUp && isRemoved(state)))
  ),

  // Figure 8
  "node5 wins, because its last entry is from term 2 and those of the other voters are older.": all(
    now((world) => leaderOf(world)?.id === "node5"),
    ({ worlds }) =>
      ["node3", "node4"].every((id) => entriesOf(nodeOf(worlds[0]!, id)!).at(-1)!.term < 2) &&
      entriesOf(nodeOf(worlds[0]!, "node5")!).at(-1)!.term === 2
  ),
  "It has overwritten ann’s entry on node3 with its own.": all(
    ({ worlds }) => nodesWithEntry(worlds[0]!, conflictIndex, 1).some(({ id }) => id === "node3"),
    now((world) => nodesWithEntry(world, conflictIndex, 2).some(({ id }) => id === "node3"))
  ),
  "The entry was on three disks, and is now on none.": now((world) =>
    nodesWithEntry(world, conflictIndex, 1).length === 0
  ),
  "If node1 had counted replicas and granted ann the lock, she would have lost it silently.": now((world) =>
    nodesWithEntry(world, conflictIndex, 2).length === 5
  ),
  "The leader has also replicated an entry from its own term to a majority.": now((world) =>
    nodesWithEntry(world, conflictIndex + 1, termOf(world)).length >= 3 ||
    entriesOf(leaderOf(world)!).some(({ index, term }) =>
      term === termOf(world) && nodesWithEntry(world, index, term).length >= 3
    )
  ),
  "That entry is committed, and with it all earlier entries.": now((world) =>
    leaderOf(world)!.state.commitIndex > conflictIndex &&
    nodesWithEntry(world, conflictIndex, 1).includes(leaderOf(world)!)
  ),
  "ann therefore holds the lock.": now((world) => holds(world, "ann")),
  "No: a majority has a newer entry than any of node5’s, and will not vote for it.": all(
    never((world) => isLeader(nodeOf(world, "node5")!.state) && nodeOf(world, "node5")!.isUp),
    now((world) => leaderOf(world) !== undefined)
  ),
  "Committed entries are never lost.": now((world) => isCommitted(world, "ann")),
  "ann’s entry is now on every disk.": now((world) => nodesWithEntry(world, conflictIndex, 1).length === 5)
}
