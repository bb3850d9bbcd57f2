/**
 * The vocabulary of the specification: the requests to a lock service, and its replies.
 *
 * They are the commands and replies of the service itself, written down a second time. So the specification imports
 * nothing, and one mistake cannot be in both. Times are lengths in milliseconds.
 */

export type Mode = "exclusive" | "shared"

export interface OpenSession {
  readonly _tag: "OpenSession"
  readonly request: string
  readonly session: string
  readonly ttlMs: number
  readonly label: string
  /** The client understands notices that a lock is taken back. */
  readonly notices?: boolean
  /** Who its client has proven to be. */
  readonly account?: string
}

/** Renews a session, or ends it. */
export interface OfSession {
  readonly _tag: "RenewSession" | "EndSession"
  readonly request: string
  readonly session: string
  /** Whose a renewed session is from now on, if it was nobody's. */
  readonly account?: string
  /** The TTL that a renewed session has from now on, unless other locks or callers were promised another. */
  readonly ttlMs?: number
  /** The client has done its work. The locks stay taken until the TTL has run, and nobody relies on them any more. */
  readonly leaves?: boolean
  /** Of a renewal with `ttlMs` or `leaves`: a late copy only renews. */
  readonly seq?: number
  readonly seqDone?: number
}

/** What an acquire asks for, besides who asks and for how long it waits. */
export interface Wish {
  readonly mode: Mode
  readonly permits: number
  readonly lockDelayMs: number
  readonly maxHoldMs?: number
  readonly value?: string
  readonly take?: number
  readonly resize?: boolean
  readonly takeBackMs?: number
  readonly holding?: ReadonlyArray<{ readonly name: string; readonly token: number }>
}

/**
 * `request` identifies this attempt for ever. With `mint` the acquire makes a session for this lock alone. A TTL of
 * Infinity means that the grant has no end.
 */
export interface Acquire {
  readonly _tag: "Acquire"
  readonly request: string
  readonly lock: string
  readonly session: string
  readonly owner: string
  readonly wish: Wish
  readonly waitMs: number
  readonly seq?: number
  readonly seqDone?: number
  readonly mint?: { readonly ttlMs: number; readonly label: string; readonly account?: string }
  /** The tokens of the holders whose clients understand notices, if the leader has added them. */
  readonly hearing?: ReadonlyArray<number>
  /** The names, or beginnings of names with a `*`, of what else may end if it takes the lock back. */
  readonly mayEnd?: ReadonlyArray<string>
  /** A holder that loses its lock by this is told until it has answered. */
  readonly tells?: boolean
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
}

/** Gives a grant another value. */
export interface SetValue {
  readonly _tag: "SetValue"
  readonly request: string
  readonly lock: string
  readonly session: string
  readonly token: number
  readonly value: string
}

/** Withdraws an attempt whose client has hung up. */
export interface Abandon {
  readonly _tag: "Abandon"
  readonly request: string
  readonly lock: string
  readonly session: string
  readonly owner: string
  readonly attempt: string
}

/** Takes a lock back from a holder, who has `withinMs` to release it. */
export interface Free {
  readonly _tag: "Free"
  readonly request: string
  readonly lock: string
  readonly token?: number
  readonly withinMs: number
  readonly by: string
  readonly reason?: string
  readonly wholeSession?: boolean
  /** Only answers what the command would do. */
  readonly dryRun?: boolean
  /** The tokens of the holders whose clients understand notices, if the leader has added them. */
  readonly hearing?: ReadonlyArray<number>
  readonly mayEnd?: ReadonlyArray<string>
  /** A holder that loses its lock by this is told until it has answered. */
  readonly tells?: boolean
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

/** Changes several locks if each expected lock has this first holder, whose session has this deadline. */
export interface Transact {
  readonly _tag: "Transact"
  readonly request: string
  readonly expect: ReadonlyArray<{ readonly lock: string; readonly session?: string; readonly deadline?: number }>
  readonly changes: ReadonlyArray<LockChange>
}

interface OnKey {
  readonly range: { readonly start: string }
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

/** Only moves time. */
export interface Tick {
  readonly _tag: "Tick"
}

export type Command = OpenSession | OfSession | Acquire | Release | SetValue | Abandon | Free | Transact | KeyTxn | Tick

/** An account whose keys an entry has ended. */
export interface Revoked {
  readonly account: string
  readonly by: string
  /** Its sessions end at once, and not with their TTL. */
  readonly isNow: boolean
}

/** How much the sessions of an account may have together. What is absent has no limit. */
export interface Limits {
  readonly sessions?: number
  /** Grants and waiters together. */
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
  /** How many permits it has, if more than one. */
  readonly take?: number
  /** Its client has left. */
  readonly kept?: true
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
 * One step of a deadlock: this client holds the lock, or waits for it if `token` is null, and it waits for the next
 * one.
 */
export interface InCircle {
  readonly name: string
  readonly label: string
  readonly token: number | null
}

export interface Deadlock {
  readonly _tag: "Deadlock"
  readonly circle: ReadonlyArray<InCircle>
}

/** A grant that is taken back, as its client learns of it. */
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

/** The account has as much as it may have. */
export interface LimitReached {
  readonly _tag: "LimitReached"
  readonly account: string
  readonly limit: keyof Limits
  readonly max: number
}

/** `ended` says whether this request has ended the grant, or an earlier one had. The answer to a copy lacks it. */
export interface Released {
  readonly _tag: "Released"
  readonly ended?: boolean
}

/** A reply without further fields. */
export interface Plain {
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
  | Deadlock
  | Granted
  | LimitReached
  | LockHeld
  | ModeConflict
  | { readonly _tag: "Abandoned"; readonly withdrawn: boolean }
  | Released
  | { readonly _tag: "Transacted"; readonly tokens: ReadonlyArray<number> }
  | { readonly _tag: "KeyTxnDone"; readonly outcome: KeyOutcome }
  | { readonly _tag: "SessionExpired"; readonly lives: "for-another-lock" | "taken-back" }
  | Plain

/** The reply to a request, for the present command or for one that has waited. */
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
