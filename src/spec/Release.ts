/**
 * The rules for releasing a lock, changing its value, and withdrawing an acquire after a disconnect. Releases are
 * recorded for deduplication; withdrawals are not.
 *
 * A release ends only the grant that matches its session, token and, if given, owner.
 */
import type { Abandon, Release, Reply, SetValue } from "./Commands.ts"
import { free, withdrawAttempt } from "./Expiry.ts"
import { acknowledgeLoss } from "./LossNotifications.ts"
import { hasReleased, lookUpRequest, recordRelease, recordRequest } from "./RequestDedup.ts"
import { consumeChangeRevision } from "./Revisions.ts"
import { complete, completionsOf } from "./RunKeys.ts"
import { claimOf, type Session, settle, settlePlain, type State } from "./State.ts"

export const release = (state: State, command: Release): void => {
  const reply = releaseOnce(state, command)
  if (command.complete !== true) return settle(state, command.request, reply)
  // The record alone decides the outcome of a completion, whatever has happened to the session.
  const completed = completionsOf(state, command.lock).some(({ token }) => token === command.token)
  const released = reply._tag === "Released" ? reply : completed ? { _tag: "Released" as const } : undefined
  settle(state, command.request, released === undefined ? reply : { ...released, completed })
}

const releaseOnce = (state: State, command: Release): Reply => {
  const session = state.sessions.get(command.session)
  if (session === undefined) return noMatchReply(command)
  const known = lookUpRequest(session, command)
  if (typeof known === "string") return { _tag: known }
  return known === undefined ? releaseIn(state, session, command) : { _tag: outcomeOf(known.outcome) }
}

const releaseIn = (state: State, session: Session, command: Release): Reply => {
  const held = session.claims.find((claim) =>
    claim.phase === "held" && claim.lock.name === command.lock && claim.token === command.token &&
    (command.owner === undefined || claim.command.owner === command.owner)
  )
  const outcome = held !== undefined || hasReleased(session, command) ? "Released" : "NotHolder"
  recordRequest(session, { command, claim: undefined, outcome })
  acknowledgeLoss(session, command.lock, command.token)
  if (held !== undefined) {
    recordRelease(session, held)
    free(state, held)
    if (command.complete === true) complete(state, held)
  }
  return outcome === "Released" ? { _tag: outcome, ended: held !== undefined } : noMatchReply(command)
}

/**
 * Returns the reply to a release that matches no grant. A release with token 0 succeeds, because 0 means "the owner's
 * grant, if there is one". The leader replaces 0 with the real token whenever the owner has a grant.
 */
const noMatchReply = ({ token }: Release): Reply =>
  token === 0 ? { _tag: "Released", ended: false } : { _tag: "NotHolder" }

const outcomeOf = (outcome: unknown): "Released" | "NotHolder" => outcome === "Released" ? "Released" : "NotHolder"

export const abandon = (state: State, command: Abandon): void => {
  const session = state.sessions.get(command.session)
  const claim = session && claimOf(session, command.lock, command.owner)
  const withdrawn = claim !== undefined && withdrawAttempt(state, claim, command.attempt)
  settle(state, command.request, { _tag: "Abandoned", withdrawn })
}

/** Changes the value of a grant. Only the session that holds the lock may do so. */
export const setValue = (state: State, { lock, request, session, token, value }: SetValue): void => {
  const holder = state.sessions.get(session)?.claims.find((claim) =>
    claim.phase === "held" && claim.lock.name === lock && claim.token === token
  )
  if (holder !== undefined) {
    holder.value = value
    consumeChangeRevision(state)
  }
  settlePlain(state, request, holder === undefined ? "NotHolder" : "ValueSet")
}
