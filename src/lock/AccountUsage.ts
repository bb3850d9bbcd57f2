/**
 * Resource usage per account. It is derived from the sessions and claims, so snapshots omit it.
 */
/** An absent field means unlimited. */
export interface AccountLimits {
  readonly sessions?: number
  /** Counts both grants and waiters, so that granting a waiter cannot exceed the limit. */
  readonly locks?: number
  readonly waiters?: number
}

/** Returns undefined for a caller that is not an account, such as an operator using the cluster key. */
export type LimitsOf = (account: string) => AccountLimits | undefined

export class AccountUse {
  readonly name: string
  sessions = 0
  holds = 0
  waits = 0
  /** Estimated memory of the account's sessions, and of its grants and waiters: see `RecordList`. */
  sessionBytes = 0
  claimBytes = 0

  constructor(name: string) {
    this.name = name
  }
}

/** The usage of every account that has a session. */
export class AccountUses {
  readonly #byName = new Map<string, AccountUse>()
  limitsOf: LimitsOf = () => undefined

  of(name: string): AccountUse | undefined {
    return this.#byName.get(name)
  }

  /** Counts a new session of the account. */
  enter(name: string): AccountUse {
    const use = this.#byName.get(name) ?? new AccountUse(name)
    this.#byName.set(name, use)
    use.sessions++
    return use
  }

  /** Counts the end of a session. Its claims still reference the usage record until they have been removed. */
  leave(use: AccountUse): void {
    if (--use.sessions === 0) this.#byName.delete(use.name)
  }
}
