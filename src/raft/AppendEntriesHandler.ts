/**
 * The follower's side of log replication: handles AppendEntries (figure 2, §5.3).
 *
 * Matching entries are kept and conflicting entries are deleted; a committed entry can never conflict. Entries are
 * acknowledged only after they are on disk.
 */
import { Action } from "./Action.ts"
import { type Entry, type LogIndex, logIndex, Term } from "./Entry.ts"
import type { NodeId } from "./Membership.ts"
import * as RaftLog from "./RaftLog.ts"
import { RaftMessage } from "./RaftMessage.ts"
import { appendEntries, followerOf, type RaftState, truncateAfter } from "./RaftState.ts"
import { andThen, nothing, type Step, violated } from "./StepResult.ts"
import { adoptTerm, arm } from "./TermRule.ts"

type AppendEntries = Extract<RaftMessage, { _tag: "AppendEntries" }>

export const onAppendEntries = (state: RaftState, from: NodeId, message: AppendEntries): Step => {
  // The term in the response makes a deposed leader step down. The response echoes no round: the sender may be leader
  // of the newer term by now, and would mistake a round of its older term for a current one.
  if (message.term < state.term) return [state, [reject(state, from, { ...message, round: 0 })]]
  const [follower, followActions] = follow(state, from, message)
  if (!RaftLog.matches(follower.log, message.prevLogIndex, message.prevLogTerm)) {
    return [follower, [...followActions, reject(follower, from, message)]]
  }
  const [accepted, acceptActions] = accept(follower, from, message)
  return [accepted, [...followActions, ...acceptActions]]
}

/** Follows the sender as leader of this term, and restarts the election timer. */
export const follow = (state: RaftState, from: NodeId, { term }: { readonly term: Term }): Step => {
  if (state.role._tag === "Leader" && term === state.term) {
    return violated(`election safety (§5.2): ${from} and ${state.self} both lead term ${term}`)
  }
  if (term === state.term && isFollowing(state, from)) return arm(state, "timeout")
  return andThen(adoptTerm(state, term), (s) => arm({ ...s, role: followerOf(from) }, "timeout"))
}

const isFollowing = ({ role }: RaftState, leader: NodeId): boolean =>
  role._tag === "Follower" && role.leader === leader && role.isLeaderActive

const accept = (state: RaftState, from: NodeId, message: AppendEntries): Step => {
  const fresh = message.entries.slice(RaftLog.firstNew(state.log, message.entries))
  const [stored, storeActions] = store(state, fresh)
  const matchIndex = logIndex(message.prevLogIndex + message.entries.length)
  // An object literal, because this runs for every AppendEntries and the validation in `make` costs more than the
  // allocation.
  const acknowledge: Action = {
    _tag: "SendAfterSync",
    to: from,
    message: { _tag: "Appended", term: state.term, matchIndex, round: message.round }
  }
  // Commits no further than this message has verified: later entries may still conflict.
  const [committed, commitActions] = commitTo(stored, logIndex(Math.min(message.leaderCommit, matchIndex)))
  return [committed, [...storeActions, acknowledge, ...commitActions]]
}

const store = (state: RaftState, entries: ReadonlyArray<Entry>): Step => {
  const first = entries[0]
  if (!first) return nothing(state)
  if (first.index <= state.commitIndex) {
    return violated(`leader completeness (§5.4.3): committed entry ${first.index} would be replaced`)
  }
  const kept = truncateAfter(state, logIndex(first.index - 1))
  return [appendEntries(kept, entries), [{ _tag: "PersistEntries", entries }]]
}

const commitTo = (state: RaftState, index: LogIndex): Step =>
  index <= state.commitIndex ? nothing(state) : [{ ...state, commitIndex: index }, [{ _tag: "Commit", index }]]

/** Rejects an AppendEntries, with a hint that lets the leader skip a whole term of conflicting entries (§5.3, end). */
export const reject = (
  state: RaftState,
  to: NodeId,
  { prevLogIndex, prevLogTerm, round }: Pick<AppendEntries, "prevLogIndex" | "prevLogTerm" | "round">
): Action => {
  // A snapshot covers the place where the log starts, so every leader agrees with it there.
  const hintIndex = RaftLog.lastIndexWithTermAtMost(state.log, prevLogIndex, prevLogTerm) ?? state.log.start.index
  const hintTerm = RaftLog.termAt(state.log, hintIndex)!
  return Action.SendAfterSync({
    to,
    message: RaftMessage.cases.AppendRejected.make({ term: state.term, prevLogIndex, hintIndex, hintTerm, round })
  })
}

/**
 * Returns a substitute for a response that still waits for the disk. The substitute confirms the leader and its
 * ReadIndex round, and promises nothing about the log: a leader ignores a rejection at index 0 as outdated.
 */
export const keepAlive = (response: RaftMessage): RaftMessage | null => {
  if (response._tag !== "Appended" && response._tag !== "AppendRejected") return null
  const { round, term } = response
  return {
    _tag: "AppendRejected",
    term,
    round,
    prevLogIndex: logIndex(0),
    hintIndex: logIndex(0),
    hintTerm: Term.make(0)
  }
}
