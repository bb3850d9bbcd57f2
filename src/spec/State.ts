/**
 * The state: sessions, locks, and the claims of sessions on locks.
 *
 * It is plain data. Nothing derivable is stored, so it cannot become inconsistent. Sessions and locks are kept in
 * creation order.
 */
import type {
  Acquire,
  AcquireParams,
  AlreadyDone,
  CompletedRun,
  Deadlock,
  Limits,
  ModeConflict,
  PlainReply,
  Release,
  Reply,
  Settled
} from "./Commands.ts"

/** The caller that force-releases a lock, and its reason. */
export interface Revoker {
  readonly by: string
  readonly reason?: string
}

/** A grant that ended without a release. */
export interface Lost extends Revoker {
  readonly lock: string
  readonly token: number
}

/** A client's lease. When the session ends, so do all of its holders and waiters. */
export interface Session {
  id: string
  readonly creationOrder: number
  ttlMs: number
  readonly label: string
  account: string | undefined
  /** Whether the client supports revocation notices. */
  readonly supportsNotices: boolean
  /** Set if the whole session is being revoked. Renewals are accepted only up to the time `until`. */
  revocation: (Revoker & { readonly until: number }) | undefined
  /** Whether the client has finished, so that its locks are kept only for their minimum hold. */
  hasClientLeft: boolean
  /** Lost grants that the client has not acknowledged, oldest first. */
  lost: Array<Lost>
  /** The acquire that created this session, if it is implicit. The session is then valid only for that lock. */
  readonly origin: Acquire | undefined
  deadline: number
  /** The session's holders and waiters, oldest first. */
  claims: Array<Claim>
  readonly dedup: DedupState
}

/** A session's deduplication state: a duplicate gets the original outcome and is not applied again. */
export interface DedupState {
  /** The highest sequence number whose outcome the client no longer needs. */
  seqDone: number
  readonly requests: Map<number, RequestRecord>
  readonly released: Array<{ readonly lock: string; readonly owner: string; readonly token: number }>
}

/** The deduplication record of one request: the holder or waiter that it belongs to, and its outcome once known. */
export interface RequestRecord {
  readonly command: Acquire | Release
  readonly claim: Claim | undefined
  outcome: Outcome | undefined
}

export type Outcome =
  | "Granted"
  | "LockHeld"
  | "WaitTimedOut"
  | "Released"
  | "NotHolder"
  | AlreadyDone
  | ModeConflict
  | Deadlock

/** A lock that is in use. Free locks are not stored. */
export interface Lock {
  readonly name: string
  permits: number
  /**
   * Whether the permit limit was changed while the lock was in use. If so, the limit that an acquire requests is
   * ignored in favor of the current limit.
   */
  isResized: boolean
  /** The lock's claims: first the holders and lock-delays, then the waiters in arrival order. */
  claims: Array<Claim>
  lastToken: number | undefined
}

/**
 * A holder or waiter: one (session, owner) pair on one lock. A claim first waits, then holds the lock, and after expiry
 * blocks the lock for the lock-delay. It never returns to an earlier phase.
 */
export interface Claim {
  readonly creationOrder: number
  /** The acquire command that created the claim. */
  readonly command: Acquire
  readonly lock: Lock
  readonly session: Session
  phase: "waiting" | "held" | "delayed" | "over"
  /**
   * For a waiter, the request ID of its current acquire attempt. For a holder, the request IDs of all attempts that
   * received the grant, oldest first.
   */
  attempts: Array<string>
  /**
   * Set if the grant was returned to more acquire attempts than can be tracked. A client disconnect then never ends the
   * grant.
   */
  isPinned: boolean
  since: number
  /** The time at which the claim's current phase ends: the wait, the hold, or the lock-delay. */
  deadline: number
  token: number
  value: string | undefined
  /** The caller and reason of a pending force-release. If set, the grant ends at `deadline`. */
  notice: Revoker | undefined
  /** Whether the revocation notice is repeated until the client acknowledges it, even after the grant has ended. */
  repeatsNotice: boolean
  /** The other locks that the caller holds while it waits, as declared in its latest acquire attempt. */
  holding: NonNullable<AcquireParams["holding"]>
  /** The etcd key that created this claim. `queuedAt` is the create revision of that key. */
  key?: string
  queuedAt?: number
}

export interface State {
  /** The timestamp of the latest entry. */
  time: number
  /** The leader's wall clock at the latest entry. It only dates completions. */
  wallMillis: number
  /** The last fencing token issued. All locks share this counter. */
  lastToken: number
  /** No lock is granted before this time: after a restore, holders of the old cluster may still rely on their locks. */
  readonly grantsAfter: number
  /** True once an etcd transaction has been applied. From then on, etcd revisions also increment the token counter. */
  hasRevisions?: true
  deletion?: { readonly session: Session; readonly revision: number } | undefined
  createdCount: number
  sessions: Map<string, Session>
  readonly locks: Map<string, Lock>
  /** The completed run keys of each lock that has any, oldest first. */
  readonly completions: Map<string, ReadonlyArray<CompletedRun>>
  readonly limitsOf: (account: string) => Limits
  /** The locks that have lost a holder or waiter since the last call of `wake`. */
  left: Array<Lock>
  settled: Array<Settled>
}

export const settle = (state: State, request: string, reply: Reply): void => {
  state.settled.push({ request, reply })
}

export const settlePlain = (state: State, request: string, _tag: PlainReply["_tag"]): void =>
  settle(state, request, { _tag })

/** The claims that hold the lock, or block it in a lock-delay. */
export const takenOf = (lock: Lock): ReadonlyArray<Claim> => lock.claims.filter(({ phase }) => phase !== "waiting")

/** Returns the holder or waiter of a lock with this session and owner, if any. */
export const claimOf = (session: Session, lock: string, owner: string): Claim | undefined =>
  session.claims.find((claim) => claim.lock.name === lock && claim.command.owner === owner)

export const latestAttempt = ({ attempts }: Claim): string => attempts.at(-1)!

/** Whether the claim's latest acquire attempt created the session. If so, the client does not know its ID yet. */
export const isOpeningSession = (claim: Claim): boolean => claim.session.origin?.request === latestAttempt(claim)

export const permitsOf = ({ command: { params: { take = 1 } } }: Pick<Claim, "command">): number => take

/** The permit limit that an acquire requests. Shared mode has no limit and uses 1, the limit of an exclusive lock. */
export const limitOf = ({ mode, permits }: AcquireParams): number => mode === "shared" ? 1 : permits
