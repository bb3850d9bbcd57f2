/**
 * The specification of the lock service, as a program that can be run. One thing happens after another, and each log
 * entry says what time it is.
 *
 * It is written to be read, and to be compared with the product. It imports nothing of the product, uses plain
 * searches where the product has indexes, and keeps no more than it needs. `docs/semantics.md` explains it step by
 * step.
 */
import { revoke } from "./Accounts.ts"
import { acquire } from "./Acquiring.ts"
import { endWhatIsDue, mortals } from "./Ends.ts"
import { checkToken, viewLock, viewSessions } from "./Facts.ts"
import { heldBack, wake, wakeHeldBack } from "./Grants.ts"
import { keyTxn } from "./Keys.ts"
import { abandon, release, setValue } from "./Releasing.ts"
import { end, open, renew } from "./Sessions.ts"
import type { State } from "./State.ts"
import { free } from "./TakingBack.ts"
import { transact } from "./Transactions.ts"
import type { Command, Limits, LockView, Revoked, SessionView, Settled } from "./Vocabulary.ts"

/** What a cluster keeps of the backup that it is made from. */
export interface Restored {
  readonly time: number
  readonly lastToken: number
  /** No lock is granted before this time: holders of the old cluster may still rely on their locks. */
  readonly grantsAfter: number
}

export class LockSpec {
  readonly #state: State

  /**
   * A new cluster, or one that is made from a backup. It has no sessions and no locks. The caller knows the limits
   * of accounts.
   */
  constructor(
    { grantsAfter, lastToken, time }: Restored = { time: 0, lastToken: 0, grantsAfter: 0 },
    limitsOf: (account: string) => Limits = () => ({})
  ) {
    const nothing = { births: 0, sessions: new Map(), locks: new Map(), left: [], settled: [] }
    this.#state = { time, lastToken, grantsAfter, limitsOf, ...nothing }
  }

  /**
   * Applies one log entry. First time moves, and never back. Then everything that is due ends. Then waiters are
   * granted as far as possible. Then accounts without a key lose what they wait for. Then the commands run one after
   * the other, each followed by the grants that it allows. Returns all replies that settle now, in order.
   */
  apply(time: number, commands: ReadonlyArray<Command>, revoked: ReadonlyArray<Revoked> = []): ReadonlyArray<Settled> {
    const state = this.#state
    const revisionBefore = state.lastToken
    state.settled = []
    state.deletion = undefined
    state.time = Math.max(state.time, time)
    endWhatIsDue(state)
    wake(state)
    wakeHeldBack(state)
    for (const account of revoked) revoke(state, account)
    wake(state)
    for (const command of commands) {
      perform(state, command)
      wake(state)
    }
    // An entry that has drawn numbers ends with a revision in which nothing changes.
    if (state.hasRevisions && state.lastToken !== revisionBefore) state.lastToken++
    return state.settled
  }

  get time(): number {
    return this.#state.time
  }

  get lastToken(): number {
    return this.#state.lastToken
  }

  get hasSessions(): boolean {
    return this.#state.sessions.size > 0
  }

  /** The earliest time at which an entry would change something, even without commands. */
  nextDeadline(): number | undefined {
    const { grantsAfter, time } = this.#state
    const grants = heldBack(this.#state).length > 0 ? Math.max(grantsAfter, time + 1) : Infinity
    const next = Math.min(grants, ...mortals(this.#state).map(({ deadline }) => deadline + 1))
    return next === Infinity ? undefined : next
  }

  lock(name: string, now = this.time): LockView {
    return viewLock(this.#state, name, now)
  }

  /** The locks that are in use, in no particular order. */
  lockNames(): ReadonlyArray<string> {
    return [...this.#state.locks.keys()]
  }

  /** In the order of their creation. */
  sessions(now = this.time): ReadonlyArray<SessionView> {
    return viewSessions(this.#state, now)
  }

  check(name: string, token: number): boolean {
    return checkToken(this.#state, name, token)
  }
}

const perform = (state: State, command: Command): void => {
  state.deletion = undefined
  switch (command._tag) {
    case "OpenSession":
      return open(state, command)
    case "RenewSession":
      return renew(state, command)
    case "EndSession":
      return end(state, command)
    case "Acquire":
      return acquire(state, command)
    case "Release":
      return release(state, command)
    case "SetValue":
      return setValue(state, command)
    case "Abandon":
      return abandon(state, command)
    case "Free":
      return free(state, command)
    case "Transact":
      return transact(state, command)
    case "KeyTxn":
      return keyTxn(state, command)
    case "Tick":
      // Time was moved already.
      return
    default:
      command satisfies never
  }
}
