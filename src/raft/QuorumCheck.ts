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
      silentHeartbeatsMax: silenceLimitOf(state)
    }
  }
}

/** Whether the leader must step down at a check. */
export const fails = (state: Leading): boolean => isSilentFor(state, silenceLimitOf(state))

/** Whether the leader must step down instead of sending a heartbeat. */
export const isOverdue = (state: Leading): boolean => isSilentFor(state, state.role.silentHeartbeatsMax)

/** The number of heartbeats in the last two periods, if no quorum has responded in the last one. */
const silenceLimitOf = (state: Leading): number => {
  const { commitIndex, role, self } = state
  const hasResponded = majorityOf(state, (id) => id === self || role.progress.get(id)?.active ? 1 : 0) === 1
  if (hasResponded || (isNew(state) && commitIndex < role.opening)) return Infinity
  return role.heartbeats - (role.checkedHeartbeats[0] ?? 0)
}

/** Whether no quorum of connected voters has responded within this many heartbeats. */
const isSilentFor = (state: Leading, heartbeats: number): boolean => {
  const { links, role, self } = state
  const isRecent = (id: NodeId): boolean =>
    links.has(id) && role.heartbeats - (role.progress.get(id)?.respondedAtHeartbeat ?? -Infinity) < heartbeats
  return heartbeats < Infinity && majorityOf(state, (id) => id === self || isRecent(id) ? 1 : 0) === 0
}
