/**
 * Leadership transfer (dissertation §3.10). The leader stops accepting proposals, waits until the target has the whole
 * log, and then asks the target to campaign immediately.
 *
 * The target must win a normal election, so a failed transfer causes a delay but is never unsafe. If the transfer has
 * not completed by the second quorum check (later, with a slow link or disk), the leader aborts it and accepts
 * proposals again.
 */
import { Action } from "./Action.ts"
import type { NodeId } from "./Membership.ts"
import { counts, storeIdOf } from "./Quorum.ts"
import { RaftMessage } from "./RaftMessage.ts"
import { isLeading, type Leading, memberOf, membersOf, type RaftState } from "./RaftState.ts"
import { nothing, type Step } from "./StepResult.ts"

export type Refusal = "not-leader" | "in-progress" | "no-such-member" | "not-a-voter" | "unreachable"

/** Returns why a leadership transfer is not possible, or null if it is. A null `to` stands for any voter. */
export const refusal = (state: RaftState, to: NodeId | null): Refusal | null => {
  if (!isLeading(state)) return "not-leader"
  if (isRunning(state)) return "in-progress"
  if (to === null) return bestSuccessor(state) === null ? "unreachable" : null
  const member = memberOf(state, to)
  if (!member) return "no-such-member"
  if (!member.voter) return "not-a-voter"
  return to === state.self || isEligible(state, to) ? null : "unreachable"
}

/**
 * Whether a leadership transfer is in progress. The leader then rejects proposals, because new entries would delay the
 * transfer.
 */
export const isRunning = (state: RaftState): boolean => isLeading(state) && state.role.transfer !== null

/** Whether the target has caught up, and is being asked to campaign. A further entry could cost it the election. */
export const isHandingOver = (state: RaftState): boolean => {
  if (!isLeading(state) || state.role.transfer === null) return false
  const { index, to } = state.role.transfer
  return (state.role.progress.get(to)?.matchIndex ?? 0) >= index
}

/** Starts a leadership transfer. Does nothing if the target is the leader itself. */
export const request = (state: RaftState, target: NodeId | null, extraChecks: number): Step => {
  if (!isLeading(state) || refusal(state, target) !== null) return nothing(state)
  const to = target ?? bestSuccessor(state)
  if (to === null || to === state.self) return nothing(state)
  return handOver(withTransfer(state, { to, index: state.log.lastIndex, checksLeft: checksMax + extraChecks }))
}

/**
 * Sends TimeoutNow once the target has the whole log. The message may be lost, so it is repeated for each further
 * response from the target while this node is still leader.
 *
 * Clock ticks that were appended during the transfer need only have been sent, because they arrive before TimeoutNow.
 * Over a link that is slower than the tick interval, the latest tick is never acknowledged.
 */
export const handOver = (state: RaftState): Step => {
  if (!isLeading(state) || state.role.transfer === null) return nothing(state)
  const { to } = state.role.transfer
  const target = state.role.progress.get(to)
  if (target === undefined || !isEligible(state, to)) return nothing(state)
  const { lastIndex } = state.log
  const isRestInFlight = isHandingOver(state) && target.inflight.at(-1)?.index === lastIndex
  return target.matchIndex === lastIndex || isRestInFlight ? [state, [sendTimeoutNow(state, to)]] : nothing(state)
}

export const sendTimeoutNow = ({ term }: RaftState, to: NodeId): Action =>
  Action.Send({ to, message: RaftMessage.cases.TimeoutNow.make({ term }) })

/** Aborts a leadership transfer that has used up its quorum checks. Called after each check. */
export const checked = (state: Leading): Leading => {
  const { transfer } = state.role
  if (transfer === null) return state
  const checksLeft = transfer.checksLeft - 1
  return checksLeft > 0 ? withTransfer(state, { ...transfer, checksLeft }) : abort(state)
}

export const abort = (state: Leading): Leading => withTransfer(state, null)

const checksMax = 2

const withTransfer = (state: Leading, transfer: Leading["role"]["transfer"]): Leading => ({
  ...state,
  role: { ...state.role, transfer }
})

/**
 * The most up-to-date suitable voter, unless that voter is sick and a healthy one can take over at once. A diverged
 * voter is never chosen, because it does not campaign.
 */
export const bestSuccessor = (state: Leading, isSuitable = (_id: NodeId) => true): NodeId | null => {
  const { impairments, role, self } = state
  const matchOf = (id: NodeId) => role.progress.get(id)?.matchIndex ?? 0
  const voters = membersOf(state)
    .map(({ nodeId }) => nodeId)
    .filter((id) => id !== self && isEligible(state, id) && impairments.get(id) !== "diverged" && isSuitable(id))
    .toSorted((a, b) => matchOf(b) - matchOf(a))
  return voters.find((id, rank) => !impairments.has(id) && (rank === 0 || isCaughtUp(state, id))) ?? voters[0] ?? null
}

/** Whether a follower accepts entries, and has been sent all committed ones. */
export const isCaughtUp = (state: Leading, id: NodeId): boolean => {
  const follower = state.role.progress.get(id)
  return follower?.mode === "Replicate" && follower.nextIndex > state.commitIndex
}

const isEligible = (state: Leading, to: NodeId): boolean =>
  state.links.has(to) && counts(state, to, storeIdOf(state, to))
