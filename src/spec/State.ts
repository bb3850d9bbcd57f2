/**
 * The state: sessions, locks, and the claims of sessions on locks.
 *
 * It is only data. What can be computed from it is not stored, so nothing can disagree. Sessions and locks are in the
 * order of their creation.
 */
import type { Acquire, Deadlock, Limits, ModeConflict, Plain, Release, Reply, Settled, Wish } from "./Vocabulary.ts"

/** The caller that takes a lock back, and the reason. */
export interface Taker {
  readonly by: string
  readonly reason?: string
}

/** A grant that ended although its client has not released it. */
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
  /** The client understands notices that a lock is taken back. */
  readonly hears: boolean
  /** Set if the whole session is taken back: it is renewed until this time. */
  takenBack: (Taker & { readonly until: number }) | undefined
  /** Its client has done its work, and the locks only stay taken. */
  isLeft: boolean
  /** What its client has lost and not answered, the oldest first. */
  lost: Array<Lost>
  /** The acquire that made the session, if one did. Then the session is only for that lock. */
  readonly mint: Acquire | undefined
  deadline: number
  /** The waiting and held claims, the oldest first. */
  claims: Array<Claim>
  readonly memory: Memory
}

/** What a session remembers of its requests, so that a copy gets the same answer and is not done again. */
export interface Memory {
  /** The client needs no outcome up to this `seq` any more. */
  seqDone: number
  readonly requests: Map<number, Remembered>
  readonly released: Array<{ readonly lock: string; readonly owner: string; readonly token: number }>
}

/** A request with a `seq`: the claim that it made or joined, and the outcome once there is one. */
export interface Remembered {
  readonly asked: Acquire | Release
  readonly claim: Claim | undefined
  outcome: Outcome | undefined
}

export type Outcome = "Granted" | "LockHeld" | "WaitTimedOut" | "Released" | "NotHolder" | ModeConflict | Deadlock

/** A lock that is in use. All other locks are free, and look the same. */
export interface Lock {
  readonly name: string
  permits: number
  /** The limit was changed while the lock was in use: acquires with another limit get this one. */
  isResized: boolean
  /** First the claims that have the lock, then those that wait, in the order of their arrival. */
  claims: Array<Claim>
  lastToken: number | undefined
}

/**
 * The claim of one (session, owner) on one lock. It waits, then holds the lock, and after an expiry blocks it for the
 * lock-delay. It never goes back.
 */
export interface Claim {
  readonly born: number
  /** The acquire that made the claim: its first attempt. */
  readonly asked: Acquire
  readonly lock: Lock
  readonly session: Session
  phase: "waiting" | "held" | "delayed" | "over"
  /** Waiting: the one attempt that waits. Held: all attempts that were answered with the grant, the latest last. */
  attempts: Array<string>
  /** Too many attempts were answered with the grant to remember them all, so no hang-up can end it. */
  isPinned: boolean
  since: number
  /** The end of the wait, of the hold, or of the lock-delay. */
  deadline: number
  token: number
  value: string | undefined
  /** Set if the grant is taken back: then it ends at the deadline for this reason. */
  notice: Taker | undefined
  /** Whether its client is told until it answers, also when the grant is over. */
  tells: boolean
  /** The locks that its caller keeps while it waits, as the latest attempt named them. */
  keeps: NonNullable<Wish["holding"]>
  /** The key with which an etcd client created it, and its create revision in the queue. */
  key?: string
  queuedAt?: number
}

export interface State {
  /** The stamp of the latest entry. */
  time: number
  /** A single counter for all locks. */
  lastToken: number
  /** No lock is granted before this time: see `Restored`. */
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

/** Whether its latest attempt made the session, so that the client does not know the session's id yet. */
export const isMinting = (claim: Claim): boolean => claim.session.mint?.request === latestAttempt(claim)

export const takeOf = ({ asked: { wish: { take = 1 } } }: Pick<Claim, "asked">): number => take

/** `shared` has no limit of its own: it counts as a limit of 1, like a lock with a single writer. */
export const limitOf = ({ mode, permits }: Wish): number => mode === "shared" ? 1 : permits
