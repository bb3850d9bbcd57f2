/**
 * An executable specification of the lock service. Execution is sequential, and each log entry supplies the time.
 *
 * It is written for readability and for comparison with the product. It imports nothing from the product, uses linear
 * searches instead of indexes, and stores only what it needs. `docs/reference/semantics.md` explains it step by step.
 */
import { revoke } from "./Accounts.ts"
import { acquire } from "./Acquire.ts"
import type { Command, CompletedRun, Limits, LockView, Revoked, SessionView, Settled } from "./Commands.ts"
import { keyTxn } from "./EtcdTransactions.ts"
import { expireOverdue, sessionsAndClaims } from "./Expiry.ts"
import { free } from "./ForceRelease.ts"
import { grantAfterRestore, locksAwaitingGrant, wake } from "./Grants.ts"
import { abandon, release, setValue } from "./Release.ts"
import { completionsOf, forget } from "./RunKeys.ts"
import { end, open, renew } from "./Sessions.ts"
import type { State } from "./State.ts"
import { transact, transactBatch } from "./Transactions.ts"
import { checkToken, viewLock, viewSessions } from "./Views.ts"

/** The state that a cluster inherits from a backup. */
export interface Restored {
  readonly time: number
  readonly lastToken: number
  /** No lock is granted before this time: holders of the old cluster may still rely on their locks. */
  readonly grantsAfter: number
  /** The completed run keys of each lock, oldest first. */
  readonly completions?: ReadonlyMap<string, ReadonlyArray<CompletedRun>>
}

export class LockSpec {
  readonly #state: State

  /** Creates an empty state for a new or restored cluster. `limitsOf` returns the limits of an account. */
  constructor(
    { completions, grantsAfter, lastToken, time }: Restored = { time: 0, lastToken: 0, grantsAfter: 0 },
    limitsOf: (account: string) => Limits = () => ({})
  ) {
    const empty = { createdCount: 0, sessions: new Map(), locks: new Map(), left: [], settled: [] }
    this.#state = { time, wallMillis: 0, lastToken, grantsAfter, limitsOf, completions: new Map(completions), ...empty }
  }

  /**
   * Applies one log entry and returns the resulting replies in order.
   *
   * First, time advances (it never decreases), overdue sessions and claims expire, and eligible waiters are granted.
   * Next, the waiters of revoked accounts are removed. Finally the commands run in order, and free locks are granted
   * after each command.
   */
  apply(
    time: number,
    commands: ReadonlyArray<Command>,
    revoked: ReadonlyArray<Revoked> = [],
    wallMillis = this.#state.wallMillis
  ): ReadonlyArray<Settled> {
    const state = this.#state
    state.wallMillis = wallMillis
    const revisionBefore = state.lastToken
    state.settled = []
    state.deletion = undefined
    state.time = Math.max(state.time, time)
    expireOverdue(state)
    wake(state)
    grantAfterRestore(state)
    for (const account of revoked) revoke(state, account)
    wake(state)
    for (const command of commands) {
      perform(state, command)
      wake(state)
    }
    // An entry that consumed revisions ends with one empty revision.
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

  /** The earliest time at which an empty log entry would change the state, for example by expiring a session. */
  nextDeadline(): number | undefined {
    const { grantsAfter, time } = this.#state
    const grants = locksAwaitingGrant(this.#state).length > 0 ? Math.max(grantsAfter, time + 1) : Infinity
    const next = Math.min(grants, ...sessionsAndClaims(this.#state).map(({ deadline }) => deadline + 1))
    return next === Infinity ? undefined : next
  }

  lock(name: string, now = this.time): LockView {
    return viewLock(this.#state, name, now)
  }

  /** The locks that are in use, in no particular order. */
  lockNames(): ReadonlyArray<string> {
    return [...this.#state.locks.keys()]
  }

  /** Lists all sessions in creation order. */
  sessions(now = this.time): ReadonlyArray<SessionView> {
    return viewSessions(this.#state, now)
  }

  /** The run keys that the lock remembers as complete, oldest first. */
  completions(name: string): ReadonlyArray<CompletedRun> {
    return completionsOf(this.#state, name)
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
    case "Forget":
      return forget(state, command)
    case "Transact":
      return transact(state, command)
    case "TransactBatch":
      return transactBatch(state, command)
    case "KeyTxn":
      return keyTxn(state, command)
    case "Tick":
      // Time has already been advanced.
      return
    default:
      command satisfies never
  }
}
