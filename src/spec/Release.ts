/**
 * The rules for releasing a lock, changing its value, and withdrawing an acquire after a disconnect. Releases are
 * recorded for deduplication; withdrawals are not.
 *
 * A release ends only the grant that matches its session, token and, if given, owner.
 */
import type { Abandon, Release, Reply, SetValue } from "./Commands.ts"
import { free, takeBack } from "./Expiry.ts"
import { answer } from "./LossNotifications.ts"
import { hasReleased, recall, remember, rememberRelease } from "./RequestDedup.ts"
import { modified } from "./Revisions.ts"
import { claimOf, type Session, settle, settlePlain, type State } from "./State.ts"

export const release = (state: State, asked: Release): void => {
  const session = state.sessions.get(asked.session)
  if (session === undefined) return settle(state, asked.request, nothingFor(asked))
  const known = recall(session, asked)
  if (typeof known === "string") return settlePlain(state, asked.request, known)
  settle(
    state,
    asked.request,
    known === undefined ? releaseIn(state, session, asked) : { _tag: outcomeOf(known.outcome) }
  )
}

const releaseIn = (state: State, session: Session, asked: Release): Reply => {
  const held = session.claims.find((claim) =>
    claim.phase === "held" && claim.lock.name === asked.lock && claim.token === asked.token &&
    (asked.owner === undefined || claim.asked.owner === asked.owner)
  )
  const outcome = held !== undefined || hasReleased(session, asked) ? "Released" : "NotHolder"
  remember(session, { asked, claim: undefined, outcome })
  answer(session, asked.lock, asked.token)
  if (held !== undefined) {
    rememberRelease(session, held)
    free(state, held)
  }
  return outcome === "Released" ? { _tag: outcome, ended: held !== undefined } : nothingFor(asked)
}

/**
 * The reply to a release that matches no grant. Token 0 means "the owner's grant, if any", so that release succeeds. If
 * the owner had a grant, the leader would have filled in its token.
 */
const nothingFor = ({ token }: Release): Reply =>
  token === 0 ? { _tag: "Released", ended: false } : { _tag: "NotHolder" }

const outcomeOf = (outcome: unknown): "Released" | "NotHolder" => outcome === "Released" ? "Released" : "NotHolder"

export const abandon = (state: State, asked: Abandon): void => {
  const session = state.sessions.get(asked.session)
  const claim = session && claimOf(session, asked.lock, asked.owner)
  const withdrawn = claim !== undefined && takeBack(state, claim, asked.attempt)
  settle(state, asked.request, { _tag: "Abandoned", withdrawn })
}

/** Changes the value of a grant. Only the session that holds the lock may do so. */
export const setValue = (state: State, { lock, request, session, token, value }: SetValue): void => {
  const holder = state.sessions.get(session)?.claims.find((claim) =>
    claim.phase === "held" && claim.lock.name === lock && claim.token === token
  )
  if (holder !== undefined) {
    holder.value = value
    modified(state)
  }
  settlePlain(state, request, holder === undefined ? "NotHolder" : "ValueSet")
}
