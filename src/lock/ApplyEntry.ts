/**
 * Applies one log entry: expires everything that is due, removes the waiters of revoked accounts, and runs the commands
 * in order. Eligible waiters are granted after each step.
 */
import { elapsedAt } from "../data/DeadlineHeap.ts"
import { revoke, type Revoked } from "./AccountRules.ts"
import { acquire } from "./AcquireRules.ts"
import { Claim } from "./Claim.ts"
import type { Note } from "./EventRecorder.ts"
import { free } from "./ForceReleaseRules.ts"
import { applyKeyTxn } from "./keys/EtcdTxnRules.ts"
import { formatFor, type LockCommand } from "./LockCommand.ts"
import type { Settled } from "./LockReply.ts"
import type { LockState } from "./LockState.ts"
import { transact, transactBatch } from "./MultiLockTransactions.ts"
import { abandon, release, setValue } from "./ReleaseRules.ts"
import { forget } from "./RunKeyRules.ts"
import { endSession, openSession, renewSession } from "./SessionRules.ts"
import { grantAfterRestoreDelay } from "./StateAfterRestore.ts"

export interface TableEntry {
  readonly time: number
  readonly commands: ReadonlyArray<LockCommand>
  readonly note: Note | undefined
  readonly revoked: ReadonlyArray<Revoked> | undefined
}

export const applyEntry = (
  state: LockState,
  { commands, note, revoked = noRevocations, time }: TableEntry
): ReadonlyArray<Settled> => {
  // Discard the previous entry's events if no caller has taken them.
  state.recorder.takeEvents()
  if (note !== undefined) state.recorder.applyNote(note)
  state.time = Math.max(state.time, time)
  const revisionBefore = state.lastToken
  state.revisions.beginStep()
  expireDue(state)
  if (revoked.length > 0) {
    revoke(state, revoked)
    state.wake()
  }
  for (const command of commands) {
    applyCommand(state, command)
    state.wake()
  }
  state.revisions.endEntry(revisionBefore)
  return state.takeSettled()
}

const noRevocations: ReadonlyArray<Revoked> = []

// A period of n milliseconds has elapsed when a timestamp is later by more than n: see `elapsedAt`.
//
// Everything due expires before any lock is granted again. A session or waiter that expires at this timestamp therefore
// never gets a lock, and deadlines delayed by an election do not start a chain of grants in the past.
const expireDue = (state: LockState): void => {
  for (let due = state.deadlines.first; due !== undefined && due.deadline < state.time; due = state.deadlines.first) {
    if (due instanceof Claim) endClaim(state, due)
    // The end of a minimum hold was requested by the client, so it does not count as a loss.
    else state.endSession(due, due.hasClientLeft ? "closed" : "expired")
  }
  state.wake()
  if (state.heldBack.first !== undefined) grantAfterRestoreDelay(state)
}

/** Returns the next time at which the lock state changes without a command, such as a session expiry. */
export const nextDeadline = ({ deadlines, grantsAfter, heldBack, time }: LockState): number | undefined => {
  const ends = deadlines.first && elapsedAt(deadlines.first.deadline)
  return heldBack.first === undefined ? ends : Math.min(ends ?? Infinity, Math.max(grantsAfter, time + 1))
}

const endClaim = (state: LockState, claim: Claim): void => {
  switch (claim.phase) {
    case "waiting":
      state.reply(claim.attempt, { _tag: "WaitTimedOut" })
      return state.leave(claim, { kind: "WaitTimedOut" })
    case "held":
      return state.expire(claim, claim.notice === undefined ? "max-hold" : "freed")
    case "delayed":
      return state.free(claim)
  }
}

const applyCommand = (state: LockState, command: LockCommand): void => {
  state.uses(formatFor(command))
  state.revisions.beginStep()
  switch (command._tag) {
    case "OpenSession":
      return openSession(state, command)
    case "RenewSession":
      return renewSession(state, command)
    case "EndSession":
      return endSession(state, command)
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
      return applyKeyTxn(state, command)
    case "Tick":
      // Time has already been advanced.
      return
    default:
      command satisfies never
  }
}
