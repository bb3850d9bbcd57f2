/**
 * The commands and replies of the specification.
 *
 * They deliberately duplicate the product's types, so that the specification imports nothing and cannot inherit a
 * mistake. Times are durations in milliseconds.
 */

export type Mode = "exclusive" | "shared"

export interface OpenSession {
  readonly _tag: "OpenSession"
  readonly request: string
  readonly session: string
  readonly ttlMs: number
  readonly label: string
  /** Whether the client supports revocation notices. */
  readonly notices?: boolean
  /** The client's authenticated account. */
  readonly account?: string
}

/** Renews a session, or ends it. */
export interface SessionCommand {
  readonly _tag: "RenewSession" | "EndSession"
  readonly request: string
  readonly session: string
  /** The account to assign the session to. Ignored if the session already has an account. */
  readonly account?: string
  /** The new TTL. Ignored if it would shorten the TTL of the session's other locks, or extend a revoked session. */
  readonly ttlMs?: number
  /** Starts a minimum hold: the client has finished, and the locks stay taken until the TTL elapses. */
  readonly leaves?: boolean
  /**
   * The sequence number of a renewal that sets `ttlMs` or the `leaves` flag. A delayed duplicate of such a renewal only
   * restarts the TTL.
   */
  readonly seq?: number
  readonly seqDone?: number
}

/** The parameters of an acquire, apart from the caller's identity and the wait time. */
export interface AcquireParams {
  readonly mode: Mode
  readonly permits: number
  readonly lockDelayMs: number
  readonly maxHoldMs?: number
  readonly value?: string
  readonly take?: number
  readonly resize?: boolean
  readonly takeBackMs?: number
  readonly runKey?: string
  readonly holding?: ReadonlyArray<{ readonly name: string; readonly token: number }>
}

/**
 * An acquire command. The `request` ID uniquely identifies this attempt. With `implicitSession`, the acquire
 * creates an implicit session that is valid only for this lock. A TTL of Infinity means that the grant never expires.
 */
export interface Acquire {
  readonly _tag: "Acquire"
  readonly request: string
  readonly lock: string
  readonly session: string
  readonly owner: string
  readonly params: AcquireParams
  readonly waitMs: number
  readonly seq?: number
  readonly seqDone?: number
  readonly implicitSession?: { readonly ttlMs: number; readonly label: string; readonly account?: string }
  /** The tokens of the holders that support revocation notices. Only the leader sets this list. */
  readonly notifiableTokens?: ReadonlyArray<number>
  /** The other locks that a force-release may end, as names or as prefixes ending in `*`. */
  readonly mayEnd?: ReadonlyArray<string>
  /** If true, a holder that loses its lock to this command is notified on every renewal until it acknowledges. */
  readonly repeatsNotice?: boolean
}

export interface Release {
  readonly _tag: "Release"
  readonly request: string
  readonly lock: string
  readonly session: string
  readonly owner?: string
  readonly token: number
  readonly seq?: number
  readonly seqDone?: number
  /** Records the grant's run key as complete. */
  readonly complete?: true
}

/** Deletes the record of one run key, or all records. With `byPrefix`, `lock` is a prefix and `after` a cursor. */
export interface Forget {
  readonly _tag: "Forget"
  readonly request: string
  readonly lock: string
  readonly runKey?: string
  readonly byPrefix?: true
  readonly after?: string
}

/** Changes the value of a grant. */
export interface SetValue {
  readonly _tag: "SetValue"
  readonly request: string
  readonly lock: string
  readonly session: string
  readonly token: number
  readonly value: string
}

/** Withdraws an attempt whose client disconnected. */
export interface Abandon {
  readonly _tag: "Abandon"
  readonly request: string
  readonly lock: string
  readonly session: string
  readonly owner: string
  readonly attempt: string
}

/** Force-releases a lock. The holder has `withinMs` to release it. */
export interface Free {
  readonly _tag: "Free"
  readonly request: string
  readonly lock: string
  readonly token?: number
  readonly withinMs: number
  readonly by: string
  readonly reason?: string
  readonly wholeSession?: boolean
  /** Reports what the command would do, without doing it. */
  readonly dryRun?: boolean
  /** The tokens of the holders that support revocation notices. Only the leader sets this list. */
  readonly notifiableTokens?: ReadonlyArray<number>
  readonly mayEnd?: ReadonlyArray<string>
  /** If true, a holder that loses its lock to this command is notified on every renewal until it acknowledges. */
  readonly repeatsNotice?: boolean
}

export type LockChange =
  & { readonly lock: string; readonly session: string }
  & (
    | {
      readonly _tag: "Take"
      readonly ttlMs: number
      readonly label: string
      readonly value: string
      readonly account?: string
    }
    | { readonly _tag: "Update"; readonly ttlMs?: number; readonly value?: string; readonly newSession?: string }
    | { readonly _tag: "Release" }
  )

/** An atomic change of several locks. It applies only if each lock in `expect` has the given holder and deadline. */
export interface Transaction {
  readonly expect: ReadonlyArray<{
    readonly lock: string
    readonly session?: string
    readonly token?: number
    readonly deadline?: number
    readonly busy?: boolean
  }>
  readonly changes: ReadonlyArray<LockChange>
}

export interface Transact extends Transaction {
  readonly _tag: "Transact"
  readonly request: string
}

/** Transactions in order, up to the first that fails. With `ifFree`, an acquire of a lock in use is skipped instead. */
export interface TransactBatch {
  readonly _tag: "TransactBatch"
  readonly request: string
  readonly steps: ReadonlyArray<Transaction & { readonly ifFree?: true }>
}

interface OnKey {
  /** `session` is the lease that a queue key names. */
  readonly range: { readonly start: string; readonly session?: string }
}

export interface KeyPut extends OnKey {
  readonly _tag: "Put"
  readonly value?: string
  readonly lease?: { readonly session: string; readonly lock: string; readonly owner: string }
  readonly updateOnly?: true
}

type KeyOperation =
  | KeyPut
  | OnKey & { readonly _tag: "Delete"; readonly unlessGranted?: true }
  | { readonly _tag: "Get" | "Unsupported" }

/** A transaction of an etcd client. */
export interface KeyTxn {
  readonly _tag: "KeyTxn"
  readonly request: string
  readonly txn: {
    readonly compare: ReadonlyArray<
      OnKey & { readonly target: string; readonly result: string; readonly operand: unknown }
    >
    readonly success: ReadonlyArray<KeyOperation>
    readonly failure: ReadonlyArray<KeyOperation>
  }
}

type KeyOutcome =
  | {
    readonly _tag: "Done"
    readonly succeeded: boolean
    readonly revision: number
    readonly results: ReadonlyArray<unknown>
  }
  | { readonly _tag: "Rejected"; readonly reason: string; readonly detail: string }

/** A command whose only effect is to advance time. */
export interface Tick {
  readonly _tag: "Tick"
}

export type Command =
  | OpenSession
  | SessionCommand
  | Acquire
  | Release
  | SetValue
  | Abandon
  | Free
  | Forget
  | Transact
  | TransactBatch
  | KeyTxn
  | Tick

/** An account whose access keys were revoked by a log entry. */
export interface Revoked {
  readonly account: string
  readonly by: string
  /** If true, the account's sessions end immediately rather than when their TTL elapses. */
  readonly isNow: boolean
}

/** Limits on all sessions of an account combined. An absent field means unlimited. */
export interface Limits {
  readonly sessions?: number
  /** The maximum number of holders and waiters combined. */
  readonly locks?: number
  readonly waiters?: number
}

export interface Holder {
  readonly label: string
  readonly account?: string
  readonly owner: string
  readonly mode: Mode
  readonly token: number
  readonly heldMs: number
  readonly expiresInMs: number
  readonly expires?: "never"
  readonly holdEndsInMs?: number
  readonly value?: string
  /** The number of permits held, if more than one. */
  readonly take?: number
  /** Set if the client has finished with the lock, which stays taken only for its minimum hold. */
  readonly kept?: true
  readonly runKey?: string
}

/** The record of a completed run key. */
export interface CompletedRun {
  readonly runKey: string
  readonly token: number
  readonly label: string
  readonly completedAtMs: number
}

export interface AlreadyDone {
  readonly _tag: "AlreadyDone"
  readonly run: CompletedRun
}

export interface Granted {
  readonly _tag: "Granted"
  readonly mode: Mode
  readonly owner: string
  readonly token: number
  readonly ttlMs: number
  readonly expiresInMs: number
  readonly expires?: "never"
  readonly holdEndsInMs?: number
}

export interface LockHeld {
  readonly _tag: "LockHeld"
  readonly holders: ReadonlyArray<Holder>
  readonly queueLength: number
  readonly lockDelayLeftMs: number
}

export interface ModeConflict {
  readonly _tag: "ModeConflict"
  readonly mode: Mode
  readonly permits: number
}

/**
 * One step of a wait-for cycle: a client that holds the named lock, or waits for it if `token` is null. The client is
 * blocked by the client in the next step.
 */
export interface CycleStep {
  readonly name: string
  readonly label: string
  readonly token: number | null
}

export interface Deadlock {
  readonly _tag: "Deadlock"
  readonly circle: ReadonlyArray<CycleStep>
}

/** A revocation notice for one grant, as sent to its client. */
export interface Notice {
  readonly lock: string
  readonly token: number
  readonly endsInMs: number
  readonly by: string
  readonly reason?: string
}

export interface SessionRenewed {
  readonly _tag: "SessionRenewed"
  readonly ttlMs: number
  readonly expiresInMs: number
  readonly expires?: "never"
  readonly notices?: ReadonlyArray<Notice>
}

/** The account has reached a limit. */
export interface LimitReached {
  readonly _tag: "LimitReached"
  readonly account: string
  readonly limit: keyof Limits
  readonly max: number
}

/**
 * The reply to a release. The `ended` field is true if this request ended the grant, false if an earlier request did,
 * and absent if this request is a duplicate.
 */
export interface Released {
  readonly _tag: "Released"
  readonly ended?: boolean
  /** In the reply to a completion: whether the lock has a record with the request's token. */
  readonly completed?: boolean
}

/** A reply without further fields. */
export interface PlainReply {
  readonly _tag:
    | "SessionExpired"
    | "SessionEnded"
    | "WaitTimedOut"
    | "Superseded"
    | "ValueSet"
    | "Conflict"
    | "NotHolder"
    | "EndsOthers"
    | "RequestStale"
    | "TooManyOutcomes"
}

export type Reply =
  | { readonly _tag: "SessionOpened"; readonly ttlMs: number; readonly expiresInMs: number }
  | SessionRenewed
  | { readonly _tag: "Freed"; readonly endsInMs: number; readonly alsoEnds: ReadonlyArray<string> }
  | { readonly _tag: "TokenNeeded"; readonly holders: number }
  | { readonly _tag: "Forgotten"; readonly count: number; readonly cursor: string | null }
  | AlreadyDone
  | Deadlock
  | Granted
  | LimitReached
  | LockHeld
  | ModeConflict
  | { readonly _tag: "Abandoned"; readonly withdrawn: boolean }
  | Released
  | { readonly _tag: "Transacted"; readonly tokens: ReadonlyArray<number> }
  | { readonly _tag: "BatchTransacted"; readonly steps: ReadonlyArray<ReadonlyArray<number> | null> }
  | { readonly _tag: "KeyTxnDone"; readonly outcome: KeyOutcome }
  | { readonly _tag: "SessionExpired"; readonly lives: "for-another-lock" | "taken-back" }
  | PlainReply

/** A reply with its request ID. The request is either the current command or an earlier acquire that was waiting. */
export interface Settled {
  readonly request: string
  readonly reply: Reply
}

export interface LockView {
  readonly name: string
  readonly mode: Mode | null
  readonly permits: number
  readonly holders: ReadonlyArray<Holder>
  readonly queueLength: number
  readonly lockDelayLeftMs: number
  readonly lastToken: number | null
}

export interface SessionView {
  readonly label: string
  readonly account?: string
  readonly ttlMs: number
  readonly expiresInMs: number
  readonly expires?: "never"
  readonly holds: number
  readonly waits: number
  readonly kept?: true
}
