/**
 * Queries on the simulated cluster, which the chapters use to detect what is on screen.
 */
import { LockName } from "../lock/Identifiers.ts"
import type { LockExplanation } from "../lock/QueueAndHistoryViews.ts"
import { logIndex } from "../raft/Entry.ts"
import * as RaftLog from "../raft/RaftLog.ts"
import { membersOf, quorumOf, type RaftState } from "../raft/RaftState.ts"
import { read } from "./StateMachine.ts"
import { clientOf, lockName, type Node, type World } from "./World.ts"

export const isLeader = ({ role }: RaftState): boolean => role._tag === "Leader"

/** All nodes that consider themselves the leader, highest term first. */
export const leadersOf = ({ nodes }: World): ReadonlyArray<Node> =>
  nodes.filter(({ isUp, state }) => isUp && isLeader(state))
    .toSorted((left, right) => right.state.term - left.state.term)

/** The leader with the highest term. */
export const leaderOf = (world: World): Node | undefined => leadersOf(world)[0]

export const isRunning = ({ isFrozen, isUp }: Node): boolean => isUp && !isFrozen

export const runningFollowers = (world: World): ReadonlyArray<Node> =>
  world.nodes.filter((node) => isRunning(node) && node !== leaderOf(world))

export const down = ({ nodes }: World): ReadonlyArray<Node> => nodes.filter(({ isUp }) => !isUp)

export const holds = (world: World, name: string): boolean => clientOf(world, name)!.token > 0

/** Returns the state of the lock on the running node that has applied the most entries. */
export const lockOf = ({ nodes }: World): LockExplanation | undefined => {
  const mostAdvanced = nodes.filter(({ isUp }) => isUp).toSorted((a, b) => b.machine.index - a.machine.index)[0]
  return mostAdvanced && read(mostAdvanced.machine).explain(LockName.make(lockName), 0)
}

/** Whether the client is in the lock's queue and has received the confirmation. */
export const isQueued = (world: World, name: string): boolean => {
  const { hasResponse, token, wantsLock } = clientOf(world, name)!
  return wantsLock && hasResponse && token === 0 && lockOf(world)?.queue.some(({ label }) => label === name) === true
}

/** How long the client has been waiting for a response. Even a healthy request takes several message delays. */
export const unansweredFor = ({ clients, now }: World, name: string): number => {
  const { hasResponse, unansweredSince, wantsLock } = clients.find((one) => one.name === name)!
  return wantsLock && !hasResponse ? now - unansweredSince : 0
}

const isIsolated = ({ cuts, nodes }: World, { id }: Node): boolean =>
  nodes.every((other) => other.id === id || cuts.some((cut) => cut.includes(id) && cut.includes(other.id)))

export const isolatedNode = (world: World): Node | undefined => world.nodes.find((node) => isIsolated(world, node))

/** Whether every node that is up has processed its backlog and has the leader's entire log. */
export const isFullyReplicated = (world: World): boolean => {
  const leader = leaderOf(world)?.state
  return world.nodes.every(({ backlog, isFrozen, isUp, state }) =>
    !isUp || (!isFrozen && backlog.length === 0 && state.log.lastIndex === leader?.log.lastIndex)
  )
}

/** The nodes whose logs have an entry of this term at this index. */
export const nodesWithEntry = ({ nodes }: World, index: number, term: number): ReadonlyArray<Node> =>
  nodes.filter(({ state }) => RaftLog.entryAt(state.log, logIndex(index))?.term === term)

const membersNow = (world: World) => {
  const leader = leaderOf(world)
  return leader === undefined ? [] : membersOf(leader.state)
}

export const learnersOf = (world: World): ReadonlyArray<string> =>
  membersNow(world).filter(({ voter }) => !voter).map(({ nodeId }) => nodeId)

export const votersOf = (world: World): ReadonlyArray<string> =>
  membersNow(world).filter(({ voter }) => voter).map(({ nodeId }) => nodeId)

/** Whether the latest membership change is committed, so that another may begin. */
export const isMembershipCommitted = (world: World): boolean => {
  const state = leaderOf(world)?.state
  return state !== undefined && (state.configs.at(-1)?.index ?? 0) <= state.commitIndex
}

/** Whether the leader has disconnected from a dead node that is several entries behind. */
export const hasLaggingDeadNode = (world: World): boolean => {
  const leader = leaderOf(world)?.state
  return leader !== undefined &&
    down(world).some(({ id, state }) => !leader.links.has(id) && leader.commitIndex > state.log.lastIndex + 3)
}

/** How many voters this node can reach, including itself, and the size of a quorum. */
export const reach = (world: World, { id, state }: Node): readonly [reached: number, needed: number] => {
  const voters = new Set<string>(membersOf(state).filter(({ voter }) => voter).map(({ nodeId }) => nodeId))
  const isReached = (other: Node) =>
    isRunning(other) && !world.cuts.some((cut) => cut.includes(id) && cut.includes(other.id) && id !== other.id)
  return [world.nodes.filter((node) => voters.has(node.id) && isReached(node)).length, quorumOf(state)]
}
