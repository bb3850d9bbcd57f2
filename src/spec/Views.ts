/**
 * Derives replies and views from the current sessions and locks.
 *
 * Reads have no side effects. A holder whose deadline has passed shows 0 ms remaining until a log entry expires it.
 */
import type { Granted, Holder, LockHeld, LockView, SessionView } from "./Commands.ts"
import { type Claim, type Lock, permitsOf, type Session, type State, takenOf } from "./State.ts"

const left = (deadline: number, now: number): number => Math.max(0, deadline - now)

/** The duration that is reported for a grant or session that never expires. */
const noExpiryMs = 2_147_483_647

const endOf = (deadline: number, now: number) => ({
  expiresInMs: Math.min(left(deadline, now), noExpiryMs),
  ...(deadline === Infinity && { expires: "never" as const })
})

const ttlOf = ({ ttlMs }: Session): number => ttlMs === Infinity ? noExpiryMs : ttlMs

export const leaseOf = (session: Session, now: number) => ({ ttlMs: ttlOf(session), ...endOf(session.deadline, now) })

const accountFields = ({ account }: Session) => account === undefined ? {} : { account }

const minimumHoldFields = ({ hasClientLeft }: Session) => hasClientLeft ? { kept: true as const } : {}

/** A grant ends with its session or at its `maxHoldMs`, whichever is sooner. */
const holdOf = (claim: Claim, now: number) => ({
  ...endOf(Math.min(claim.session.deadline, claim.deadline), now),
  ...(claim.deadline !== Infinity && { holdEndsInMs: left(claim.deadline, now) })
})

export const grantedReply = (claim: Claim, now: number): Granted => ({
  _tag: "Granted",
  mode: claim.command.params.mode,
  owner: claim.command.owner,
  token: claim.token,
  ttlMs: ttlOf(claim.session),
  ...holdOf(claim, now)
})

/** The reply to a duplicate acquire whose grant has already ended: the original grant, with `expiresInMs` 0. */
export const expiredGrantReply = ({ command: { owner, params: { mode } }, session, token }: Claim): Granted => ({
  _tag: "Granted",
  mode,
  owner,
  token,
  ttlMs: ttlOf(session),
  expiresInMs: 0
})

const holdersListedMax = 100

export const lockHeldReply = (state: State, name: string): LockHeld => {
  const { holders, lockDelayLeftMs, queueLength } = viewLock(state, name, state.time)
  return { _tag: "LockHeld", holders: holders.slice(0, holdersListedMax), queueLength, lockDelayLeftMs }
}

export const viewLock = (state: State, name: string, now: number): LockView => {
  const lock = state.locks.get(name)
  const taken = lock === undefined ? [] : takenOf(lock)
  return {
    name,
    mode: taken[0]?.command.params.mode ?? null,
    permits: lock?.permits ?? 1,
    holders: taken.filter(({ phase }) => phase === "held").map((claim) => holderOf(claim, now)),
    queueLength: (lock?.claims.length ?? 0) - taken.length,
    lockDelayLeftMs: delayLeft(state, lock, now),
    lastToken: lock?.lastToken ?? null
  }
}

const holderOf = (claim: Claim, now: number): Holder => ({
  label: claim.session.label,
  ...accountFields(claim.session),
  owner: claim.command.owner,
  mode: claim.command.params.mode,
  token: claim.token,
  heldMs: Math.max(0, now - claim.since),
  ...holdOf(claim, now),
  ...(claim.value !== undefined && { value: claim.value }),
  ...(permitsOf(claim) > 1 && { take: permitsOf(claim) }),
  ...minimumHoldFields(claim.session),
  ...(claim.command.params.runKey !== undefined && { runKey: claim.command.params.runKey })
})

/** The time until the lock can be granted again after a lock-delay, or after the cluster-wide delay of a restore. */
const delayLeft = (state: State, lock: Lock | undefined, now: number): number => {
  const delays = lock?.claims.filter(({ phase }) => phase === "delayed") ?? []
  return left(Math.max(state.grantsAfter, ...delays.map(({ deadline }) => deadline)), now)
}

export const viewSessions = (state: State, now: number): ReadonlyArray<SessionView> =>
  [...state.sessions.values()].map((session) => ({
    label: session.label,
    ...accountFields(session),
    ...leaseOf(session, now),
    holds: session.claims.filter(({ phase }) => phase === "held").length,
    waits: session.claims.filter(({ phase }) => phase === "waiting").length,
    ...minimumHoldFields(session)
  }))

/** Whether the token belongs to a current holder. */
export const checkToken = (state: State, name: string, token: number): boolean =>
  takenOf(state.locks.get(name) ?? noLock).some((claim) => claim.token === token && claim.phase === "held")

const noLock: Lock = { name: "", permits: 1, isResized: false, claims: [], lastToken: undefined }
