/**
 * The state: sessions, locks, and the claims of sessions on locks.
 *
 * It is plain data. Nothing derivable is stored, so it cannot become inconsistent. Sessions and locks are kept in
 * creation order.
 */
import type { Acquire, Deadlock, Limits, ModeConflict, Plain, Release, Reply, Settled, Wish } from "./Commands.ts"

/** The caller that force-releases a lock, and its reason. */
export interface Taker {
  readonly by: string
  readonly reason?: string
}

/** A grant that ended without a release. */
export interface Lost extends Taker {
  readonly lock: string
  readonly token: number
}

/** A client's lease. All its claims end with it. */
export interface Session {
  id: string
  readonly born: number
  ttlMs: number
  readonly label: string
  account: string | undefined
  /** Whether the client supports revocation notices. */
  readonly hears: boolean
  /** Set if the whole session is revoked. Renewals are accepted up to `until`. */
  takenBack: (Taker & { readonly until: number }) | undefined
  /** Whether the client has finished, so that its locks are kept only for their minimum hold. */
  isLeft: boolean
  /** Lost grants that the client has not acknowledged, oldest first. */
  lost: Array<Lost>
  /** The acquire that created this session, if it is implicit. The session is then valid only for that lock. */
  readonly mint: Acquire | undefined
  deadline: number
  /** The waiting and held claims, the oldest first. */
  claims: Array<Claim>
  readonly memory: Memory
}

/** A session's deduplication state: a duplicate gets the original outcome and is not applied again. */
export interface Memory {
  /** The client no longer needs outcomes up to this `seq`. */
  seqDone: number
  readonly requests: Map<number, Remembered>
  readonly released: Array<{ readonly lock: string; readonly owner: string; readonly token: number }>
}

/** A request with a `seq`: the claim that it created or joined, and its outcome once known. */
export interface Remembered {
  readonly asked: Acquire | Release
  readonly claim: Claim | undefined
  outcome: Outcome | undefined
}

export type Outcome = "Granted" | "LockHeld" | "WaitTimedOut" | "Released" | "NotHolder" | ModeConflict | Deadlock

/** A lock that is in use. All other locks are free and indistinguishable. */
export interface Lock {
  readonly name: string
  permits: number
  /** Whether the limit was changed while in use. If so, acquires with another limit get the current one. */
  isResized: boolean
  /** Held and delayed claims first, then waiters in arrival order. */
  claims: Array<Claim>
  lastToken: number | undefined
}

/**
 * The claim of one (session, owner) pair on one lock. It waits, then holds the lock, and after expiry blocks it for the
 * lock-delay. It never returns to an earlier phase.
 */
export interface Claim {
  readonly born: number
  /** The first attempt, which created the claim. */
  readonly asked: Acquire
  readonly lock: Lock
  readonly session: Session
  phase: "waiting" | "held" | "delayed" | "over"
  /** Waiting: the one attempt that waits. Held: all attempts that were answered with the grant, the latest last. */
  attempts: Array<string>
  /** Too many attempts were answered with the grant to track them all, so no disconnect can end it. */
  isPinned: boolean
  since: number
  /** The end of the wait, of the hold, or of the lock-delay. */
  deadline: number
  token: number
  value: string | undefined
  /** Set if the grant is being force-released. It then ends at the deadline, for this reason. */
  notice: Taker | undefined
  /** Whether the notice is repeated until the client acknowledges it, even after the grant has ended. */
  tells: boolean
  /** The locks that the caller keeps while waiting, as declared by the latest attempt. */
  keeps: NonNullable<Wish["holding"]>
  /** The key with which an etcd client created it, and its create revision in the queue. */
  key?: string
  queuedAt?: number
}

export interface State {
  /** The timestamp of the latest entry. */
  time: number
  /** A single counter for all locks. */
  lastToken: number
  /** No lock is granted before this time: see `StartupRecovery`. */
  readonly grantsAfter: number
  /** Whether changes other than grants draw from the counter too, and the latest deletion: see `Revisions.ts`. */
  hasRevisions?: true
  deletion?: { readonly session: Session; readonly revision: number } | undefined
  births: number
  sessions: Map<string, Session>
  readonly locks: Map<string, Lock>
  readonly limitsOf: (account: string) => Limits
  /** Locks that a claim has left since the last `wake`. */
  left: Array<Lock>
  settled: Array<Settled>
}

export const settle = (state: State, request: string, reply: Reply): void => {
  state.settled.push({ request, reply })
}

export const settlePlain = (state: State, request: string, _tag: Plain["_tag"]): void =>
  settle(state, request, { _tag })

/** The claims that hold the lock, or block it in a lock-delay. */
export const takenOf = (lock: Lock): ReadonlyArray<Claim> => lock.claims.filter(({ phase }) => phase !== "waiting")

/** The claim of this session and owner, waiting or held. */
export const claimOf = (session: Session, lock: string, owner: string): Claim | undefined =>
  session.claims.find((claim) => claim.lock.name === lock && claim.asked.owner === owner)

export const latestAttempt = ({ attempts }: Claim): string => attempts.at(-1)!

/** Whether the latest attempt created the session, in which case the client does not know the session ID yet. */
export const isMinting = (claim: Claim): boolean => claim.session.mint?.request === latestAttempt(claim)

export const takeOf = ({ asked: { wish: { take = 1 } } }: Pick<Claim, "asked">): number => take

/** `shared` mode has no permit limit. It counts as a limit of 1, like a lock with a single writer. */
export const limitOf = ({ mode, permits }: Wish): number => mode === "shared" ? 1 : permits
