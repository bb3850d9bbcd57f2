/**
 * The client-visible state machine of an exclusive lock: free or held, with increasing tokens and leases.
 *
 * The model is `LockSpec` without the parts that a history does not show: sessions, queues and the log. A grant may end
 * at any time after its lease. It is assumed to end as late as possible, so that an event rarely has two outcomes.
 */
import type { Event, PreparedHistory } from "./PreparedHistory.ts"

export interface State {
  /** The earliest time by which all events so far can have happened. */
  readonly time: number
  /** The token of the current grant. */
  readonly holder: number
  /** When the holder's lease ends. */
  readonly until: number
  /** The greatest token so far. */
  readonly lastToken: number
  /** How many acquires of unknown outcome were granted. */
  readonly anonymous: number
  /** The tokens of grants that have several releases in the history and were ended by one of them. */
  readonly released: ReadonlyArray<number>
}

export const noHolder = 0
/** A holder whose acquire has an unknown outcome. Its client may disconnect, so the grant may end at any time. */
const unknownHolder = -1

export const initial: State = { time: 0, holder: noHolder, until: 0, lastToken: 0, anonymous: 0, released: [] }

/** The possible states after an event. Empty if the event cannot come next. */
export const step = (history: PreparedHistory, state: State, event: Event): ReadonlyArray<State> =>
  after(history, { ...state, time: Math.max(state.time, event.start) }, event).filter(({ time }) => time <= event.end)

const after = (history: PreparedHistory, state: State, event: Event): ReadonlyArray<State> => {
  const { lease, token } = event
  const isHolder = state.holder === token
  switch (event.does) {
    case "grant":
      return token <= state.lastToken ? [] : freed(history, state).map((free) => ({
        ...free,
        holder: token,
        lastToken: token,
        until: free.time + lease
      }))
    case "release":
      if (isHolder) return [released(history, state)]
      // Another release ended the grant, and this one gets the same response.
      return state.released.includes(token) ? [state] : []
    case "extend":
      return isHolder ? [{ ...state, until: Math.max(state.until, state.time + lease) }] : []
    case "set lease":
      return isHolder ? [{ ...state, until: state.time + lease }] : []
    case "see holder":
      return isHolder ? [state] : []
    case "see free":
      return freed(history, state)
    case "see taken":
      return state.holder === noHolder ? takenByUnknown(history, state) : [state]
    case "see other":
      return isHolder ? freed(history, state) : [state]
  }
}

const released = ({ releasedTwice }: PreparedHistory, state: State): State => ({
  ...state,
  holder: noHolder,
  until: 0,
  released: releasedTwice.has(state.holder) ? [...state.released, state.holder] : state.released
})

/** Frees the lock, because a release with an unknown outcome took effect or the lease ended. */
const freed = (history: PreparedHistory, state: State): ReadonlyArray<State> => {
  if (state.holder === noHolder) return [state]
  if (state.holder === unknownHolder) return [{ ...state, holder: noHolder }]
  const until = Math.min(state.until, history.mayEndAt.get(state.holder) ?? Infinity)
  const expired = { ...state, holder: noHolder, until: 0, time: Math.max(state.time, until) }
  const asked = history.mayBeReleased.get(state.holder)
  if (asked === undefined) return [expired]
  const done = released(history, { ...state, time: Math.max(state.time, asked) })
  // How the grant ended matters only if another release of it was successful.
  if (done.time <= expired.time) return [done]
  return history.releasedTwice.has(state.holder) ? [expired, done] : [expired]
}

/**
 * Assigns the lock to an acquire of unknown outcome. All such acquires sent so far are interchangeable, so the first is
 * used.
 */
const takenByUnknown = ({ anonymous, doubtful }: PreparedHistory, state: State): ReadonlyArray<State> => {
  const since = doubtful.reduce(
    (first, { start, token }) => token > state.lastToken ? Math.min(first, start) : first,
    Infinity
  )
  if (since <= state.time) return [{ ...state, holder: unknownHolder }]
  const sent = anonymous[state.anonymous] ?? Infinity
  if (since === Infinity && sent === Infinity) return []
  const taken = { ...state, time: Math.max(state.time, Math.min(since, sent)), holder: unknownHolder }
  return [sent < since ? { ...taken, anonymous: state.anonymous + 1 } : taken]
}
