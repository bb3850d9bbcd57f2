/**
 * Rules for a client's operations on its own grant: setting the value, releasing, and withdrawing. A release is
 * recorded for deduplication. A withdrawal, which cancels an acquire whose client disconnected, leaves no record (see
 * `docs/reference/semantics.md`).
 *
 * Neither a release nor a withdrawal starts a lock-delay. Both end a grant only on an exact match: by session, token,
 * and owner or attempt.
 */
import { Claim } from "./Claim.ts"
import { ownToken } from "./Identifiers.ts"
import type { Abandon, Release, SetValue } from "./LockCommand.ts"
import type { LockReply } from "./LockReply.ts"
import type { LockState } from "./LockState.ts"
import { acknowledgeLoss } from "./LossNotifications.ts"
import { complete } from "./RunKeyRules.ts"
import type { Session } from "./Session.ts"
import type { Outcome, ReleaseOutcome } from "./SessionDedup.ts"

export const release = (state: LockState, command: Release): void => {
  const reply = releaseOnce(state, command)
  state.reply(command.request, command.complete === true ? completionReply(state, command, reply) : reply)
}

/** The record decides the outcome of a completion, because it outlives the session and its deduplication state. */
const completionReply = (state: LockState, { lock, token }: Release, reply: LockReply): LockReply => {
  const completed = state.completions.hasToken(lock, token)
  if (reply._tag === "Released") return { ...reply, completed }
  return completed ? { _tag: "Released", completed } : reply
}

const releaseOnce = (state: LockState, command: Release): LockReply => {
  const session = state.sessions.get(command.session)
  // All grants of a session end with it, so the lock is not held.
  if (session === undefined) return notHeldReply(command)
  const recalled = state.recall(session, command)
  if (recalled === "Full") return { _tag: "TooManyOutcomes" }
  if (recalled === "Stale" || (recalled !== undefined && !isSameRelease(recalled, command))) {
    return { _tag: "RequestStale" }
  }
  return recalled === undefined ? releaseIn(state, session, command) : { _tag: recalled.kind }
}

const releaseIn = (state: LockState, session: Session, command: Release): LockReply => {
  const { lock, owner, seq, token } = command
  const holder = state.locks.get(lock)?.findHolder(token)
  const isOwnGrant = holder?.session === session && (owner === undefined || holder.owner === owner)
  const kind = isOwnGrant || session.memory?.hasReleased(lock, owner, token) ? "Released" : "NotHolder"
  const outcome: ReleaseOutcome = { kind, lock, owner: holder?.owner ?? owner, token }
  state.note(session, seq, outcome)
  acknowledgeLoss(state, session, lock, token)
  if (isOwnGrant) {
    state.noteRelease(session, outcome)
    const { runKey } = holder.params
    if (command.complete === true && runKey !== undefined) complete(state, holder, runKey)
    else state.end(holder, "released")
  }
  return kind === "Released" ? { _tag: kind, ended: isOwnGrant } : notHeldReply(command)
}

/**
 * Returns the reply to a release that matches no grant. A release without a token succeeds, because it does not assert
 * that the lock is held. Any other release gets `NotHolder`.
 */
const notHeldReply = ({ token }: Release): LockReply =>
  token === ownToken ? { _tag: "Released", ended: false } : { _tag: "NotHolder" }

export const setValue = (state: LockState, { lock, request, session, token, value }: SetValue): void => {
  const holder = state.locks.get(lock)?.findHolder(token)
  if (holder?.session.hash !== session) return state.reply(request, { _tag: "NotHolder" })
  state.setValue(holder, value)
  state.reply(request, { _tag: "ValueSet" })
}

export const abandon = (state: LockState, command: Abandon): void => {
  const session = state.sessions.get(command.session)
  const claim = session && state.locks.get(command.lock)?.find(session, command.owner)
  const withdrawn = claim !== undefined && state.abandon(claim, command.attempt)
  state.reply(command.request, { _tag: "Abandoned", withdrawn })
}

const isSameRelease = (recalled: Claim | Outcome, command: Release): recalled is ReleaseOutcome => {
  if (recalled instanceof Claim) return false
  const isRelease = recalled.kind === "Released" || recalled.kind === "NotHolder"
  return isRelease && recalled.lock === command.lock && recalled.token === command.token
}
