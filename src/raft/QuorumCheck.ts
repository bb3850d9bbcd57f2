/**
 * A leader steps down if it has lost contact with its quorum (dissertation §6.2).
 *
 * The check is due once per minimum election timeout. On a long link, one lost packet can silence a follower for a
 * whole period, so a connected quorum may be silent for two. That time is measured in periodic heartbeats: waiting for
 * the next check would let a partitioned leader use its outdated access table for a third period.
 */
import type { NodeId } from "./Membership.ts"
import * as Progress from "./Progress.ts"
import { majorityOf } from "./Quorum.ts"
import type { Leading } from "./RaftState.ts"

/**
 * The number of quorum checks within which a healthy follower acknowledges an entry. That takes a round trip and up to
 * two syncs, which may exceed an election timeout although successive responses are only a heartbeat interval apart.
 */
const responseChecksMax = 3

/** Whether the first responses of the leader's term may still be in flight. */
export const isNew = ({ role }: Leading): boolean => role.checkedIndexes.length < responseChecksMax

/** Starts the period until the next check. */
export const checked = (state: Leading): Leading => {
  const { log, role } = state
  return {
    ...state,
    role: {
      ...role,
      progress: new Map([...role.progress].map(([id, follower]) => [id, Progress.checked(follower)])),
      checkedIndexes: [...role.checkedIndexes, log.lastIndex].slice(-responseChecksMax),
      checkedHeartbeats: [role.checkedHeartbeats.at(-1) ?? 0, role.heartbeats],
      stepDownAtHeartbeat: deadlineOf(state)
    }
  }
}

/** Whether the leader must step down at a check. */
export const fails = (state: Leading): boolean => state.role.heartbeats >= deadlineOf(state)

/** Whether the leader must step down instead of sending a heartbeat. */
export const isOverdue = (state: Leading): boolean =>
  state.role.heartbeats >= state.role.stepDownAtHeartbeat && !hasResponded(state)

const hasResponded = (state: Leading): boolean =>
  majorityOf(state, (id) => id === state.self || state.role.progress.get(id)?.active ? 1 : 0) === 1

/** The heartbeat at which the quorum will have been silent for too long. A disconnected voter is not waited for. */
const deadlineOf = (state: Leading): number => {
  const { commitIndex, links, role, self } = state
  if (hasResponded(state) || (isNew(state) && commitIndex < role.opening)) return Infinity
  const twoPeriods = role.heartbeats - (role.checkedHeartbeats[0] ?? 0)
  const limitOf = (id: NodeId): number => {
    const respondedAt = links.has(id) ? role.progress.get(id)?.respondedAtHeartbeat ?? null : null
    return respondedAt === null ? 0 : respondedAt + twoPeriods
  }
  return majorityOf(state, (id) => id === self ? Infinity : limitOf(id))
}
