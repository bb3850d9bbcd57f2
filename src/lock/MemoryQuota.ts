/**
 * The memory quota: checks whether the nodes have capacity for the data that a command adds to the state.
 *
 * The leader checks the quota before logging a command. A logged command therefore has the same effect on all nodes,
 * regardless of their memory.
 *
 * The quota can reject only commands that set a value or create a session, grant or waiter. Other commands and
 * duplicate requests use no additional memory, and are never rejected.
 *
 * The records of run keys never expire, so they have a share of the quota. An acquire reserves the memory for its
 * record, and a completion is therefore never rejected.
 */
import { plain } from "./AcquireParams.ts"
import { bytesOfCompletion } from "./Completions.ts"
import type { KeyOperation } from "./keys/EtcdTxnSchemas.ts"
import type { Acquire, LockChange, LockCommand, Transact, TransactBatch } from "./LockCommand.ts"
import type { LockReply } from "./LockReply.ts"
import type { LockState } from "./LockState.ts"
import { bytesOfClaim, bytesOfKey, bytesOfParams, bytesOfSession } from "./RecordList.ts"
import { completedRunOf } from "./RunKeyRules.ts"

/**
 * The result of a failed quota check: `full` if the whole quota is exhausted, or a reply if only the share of an
 * account or of the run keys is exhausted.
 */
export type QuotaExceeded = "full" | Extract<LockReply, { readonly _tag: "LimitReached" | "RunKeysFull" }>

/** An upper bound on the bytes that the command adds. */
export const bytesAddedBy = (command: LockCommand): number => {
  if (command._tag === "OpenSession") return bytesOfSession(command.label)
  if (command._tag === "SetValue") return bytesOfParams({ ...plain, value: command.value })
  if (isTransaction(command)) return changesOf(command).reduce((bytes, change) => bytes + bytesOfChange(change), 0)
  if (command._tag === "KeyTxn") return Math.max(0, ...[...command.txn.success, ...command.txn.failure].map(bytesOfPut))
  if (command._tag !== "Acquire") return 0
  const { lock, implicitSession, params: { runKey } } = command
  return bytesOfClaim(lock, command) + (implicitSession === undefined ? 0 : bytesOfSession(implicitSession.label)) +
    (runKey === undefined ? 0 : bytesOfCompletion(lock, runKey, ""))
}

const isTransaction = (command: LockCommand): command is Transact | TransactBatch =>
  command._tag === "Transact" || command._tag === "TransactBatch"

const changesOf = (command: Transact | TransactBatch): ReadonlyArray<LockChange> =>
  command._tag === "Transact" ? command.changes : command.steps.flatMap(({ changes }) => changes)

const bytesOfChange = (change: LockChange): number => {
  if (change._tag === "Release" || change.value === undefined) return 0
  const params = { ...plain, value: change.value }
  if (change._tag === "Update") return bytesOfParams(params)
  return bytesOfClaim(change.lock, { owner: "", params }) + bytesOfSession(change.label)
}

const bytesOfPut = (operation: KeyOperation): number => {
  if (operation._tag !== "Put") return 0
  const { lease, range: { start }, value = "" } = operation
  return bytesOfClaim(start, { owner: lease?.owner ?? "", params: { ...plain, value } }) + bytesOfKey({ name: start })
}

/**
 * Checks a command against the memory quota, and returns undefined if it fits. `inFlight` is the size of all
 * in-flight commands, including this command.
 */
export const checkQuota = (
  state: LockState,
  command: LockCommand,
  inFlight: number,
  bytesMax: number
): QuotaExceeded | undefined => {
  if (command._tag === "Acquire" && command.params.runKey !== undefined) {
    if (completedRunOf(state, command) !== undefined) return undefined
    const rejection = checkRunKeyShare(state, command, inFlight, bytesMax * shareOfRunKeys)
    if (rejection !== undefined) return rejection
  }
  const bytes = bytesOfState(state) + inFlight
  const share = bytesMax * shareOfAccount
  // If the total is within one share, no account can exceed its share.
  if (bytes <= share || !isNew(state, command)) return undefined
  return bytes > bytesMax ? "full" : checkShare(state, accountOf(state, command), share)
}

/**
 * Whether the command adds data to the state. An acquire for an unknown session adds nothing, because it fails with
 * `SessionExpired`.
 */
const isNew = (state: LockState, command: LockCommand): boolean => {
  if (command._tag === "SetValue") return true
  if (isTransaction(command) || command._tag === "KeyTxn") return bytesAddedBy(command) > 0
  if (command._tag !== "OpenSession" && command._tag !== "Acquire") return false
  const session = state.sessions.get(command.session)
  if (session === undefined) return command._tag === "OpenSession" || command.implicitSession !== undefined
  if (command._tag === "OpenSession" || session.memory?.has(command.seq) === true) return false
  return state.locks.get(command.lock)?.find(session, command.owner) === undefined
}

/** The account of the session that the command uses or creates; undefined for an unauthenticated client. */
export const accountOf = (state: LockState, command: LockCommand): string | undefined => {
  if (command._tag === "OpenSession") return command.account
  if (command._tag === "SetValue") return state.sessions.get(command.session)?.account
  if (command._tag === "KeyTxn") return command.txn.account
  if (isTransaction(command)) {
    const change = changesOf(command).find((one) => bytesOfChange(one) > 0)
    return change?._tag === "Take" ? change.account : change && state.sessions.get(change.session)?.account
  }
  if (command._tag !== "Acquire") return undefined
  return command.implicitSession === undefined
    ? state.sessions.get(command.session)?.account
    : command.implicitSession.account
}

/**
 * Checks whether an account exceeds its share of the memory quota. If the account has an explicit session limit, its
 * sessions do not count toward the share. The same applies to an explicit lock limit and its locks.
 */
const checkShare = (state: LockState, account: string | undefined, share: number): QuotaExceeded | undefined => {
  const use = account === undefined ? undefined : state.accounts.of(account)
  const limits = use && state.accounts.limitsOf(use.name)
  if (use === undefined || limits === undefined) return undefined
  const sessionBytes = limits.sessions === undefined ? use.sessionBytes : 0
  const claimBytes = limits.locks === undefined ? use.claimBytes : 0
  if (sessionBytes + claimBytes <= share) return undefined
  return claimBytes >= sessionBytes
    ? { _tag: "LimitReached", account: use.name, limit: "locks", max: use.holds + use.waits }
    : { _tag: "LimitReached", account: use.name, limit: "sessions", max: use.sessions }
}

/**
 * Checks whether the record that an acquire may add fits the share of the run keys, and its account's part of that
 * share. `inFlight` includes commands without a run key, so the check errs on the safe side.
 */
const checkRunKeyShare = (
  state: LockState,
  command: Acquire,
  inFlight: number,
  share: number
): QuotaExceeded | undefined => {
  const { accounts, completions } = state
  if (!isNew(state, command) || !completions.needsReservation(command.lock, command.params.runKey!)) return undefined
  if (completions.bytes + inFlight > share) return { _tag: "RunKeysFull" }
  const account = accountOf(state, command)
  if (account === undefined || accounts.limitsOf(account) === undefined) return undefined
  const isFull = completions.bytesOfAccount(account) + inFlight > share * shareOfAccount
  return isFull ? { _tag: "RunKeysFull", account } : undefined
}

export const bytesOfState = ({ completions, records }: LockState): number => records.bytes + completions.bytes

export const shareOfAccount = 0.5
export const shareOfRunKeys = 0.25
