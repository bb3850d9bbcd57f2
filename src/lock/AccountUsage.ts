/**
 * Resource usage per account. Usage is derived from the sessions and their grants and waiters, so snapshots omit it.
 */
/** The resource limits of an account. An absent field means unlimited. */
export interface AccountLimits {
  readonly sessions?: number
  /**
   * The maximum number of held locks plus waiting acquires. Waiting acquires are included so that a later grant cannot
   * exceed the limit.
   */
  readonly locks?: number
  readonly waiters?: number
}

/**
 * Looks up an account's limits. Returns undefined for a caller without an account, such as an operator using the
 * cluster key.
 */
export type LimitsOf = (account: string) => AccountLimits | undefined

export class AccountUsage {
  readonly name: string
  sessions = 0
  holds = 0
  waits = 0
  /** The estimated memory in bytes of the account's sessions, and of its grants and waiters (see `RecordList`). */
  sessionBytes = 0
  claimBytes = 0

  constructor(name: string) {
    this.name = name
  }
}

/** The usage of every account that has a session. */
export class AccountUsageTable {
  readonly #byName = new Map<string, AccountUsage>()
  limitsOf: LimitsOf = () => undefined

  of(name: string): AccountUsage | undefined {
    return this.#byName.get(name)
  }

  /** Counts a new session of the account, and returns the account's usage record. */
  enter(name: string): AccountUsage {
    const use = this.#byName.get(name) ?? new AccountUsage(name)
    this.#byName.set(name, use)
    use.sessions++
    return use
  }

  /**
   * Removes an ended session from its account's usage. The session's grants and waiters still refer to the usage record
   * until they are removed.
   */
  leave(use: AccountUsage): void {
    if (--use.sessions === 0) this.#byName.delete(use.name)
  }
}
