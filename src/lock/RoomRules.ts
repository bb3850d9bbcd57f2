/**
 * Whether the memory of the nodes has room for what a command adds to the state.
 *
 * The leader asks before it writes the command into its log, so an entry has the same effect on all nodes, however
 * much memory they have. Only what makes a session or a claim, or gives it a value, is ever refused: all else makes
 * room, or keeps what is there. A copy of an earlier request adds nothing, and gets its answer.
 */
import type { KeyOperation } from "./keys/KeySchema.ts"
import type { LockChange, LockCommand } from "./LockCommand.ts"
import type { LockReply } from "./LockReply.ts"
import type { LockState } from "./LockState.ts"
import { bytesOfClaim, bytesOfKey, bytesOfSession, bytesOfWish } from "./Records.ts"
import { plain } from "./Wish.ts"

/** `full` if there is no room for anybody, or the reply if there is none for this account. */
export type NoRoom = "full" | Extract<LockReply, { readonly _tag: "LimitReached" }>

/** The most that the command adds. */
export const bytesAskedBy = (command: LockCommand): number => {
  if (command._tag === "OpenSession") return bytesOfSession(command.label)
  if (command._tag === "SetValue") return bytesOfWish({ ...plain, value: command.value })
  if (command._tag === "Transact") return command.changes.reduce((bytes, change) => bytes + bytesOfChange(change), 0)
  if (command._tag === "KeyTxn") return Math.max(0, ...[...command.txn.success, ...command.txn.failure].map(bytesOfPut))
  if (command._tag !== "Acquire") return 0
  const { lock, mint } = command
  return bytesOfClaim(lock, command) + (mint === undefined ? 0 : bytesOfSession(mint.label))
}

const bytesOfChange = (change: LockChange): number => {
  if (change._tag === "Release" || change.value === undefined) return 0
  const wish = { ...plain, value: change.value }
  if (change._tag === "Update") return bytesOfWish(wish)
  return bytesOfClaim(change.lock, { owner: "", wish }) + bytesOfSession(change.label)
}

const bytesOfPut = (operation: KeyOperation): number => {
  if (operation._tag !== "Put") return 0
  const { lease, range: { start }, value = "" } = operation
  return bytesOfClaim(start, { owner: lease?.owner ?? "", wish: { ...plain, value } }) + bytesOfKey({ name: start })
}

/** `bytes` is the size of the state with all that is under way, this command included. */
export const noRoomFor = (
  state: LockState,
  command: LockCommand,
  bytes: number,
  bytesMax: number
): NoRoom | undefined => {
  const share = bytesMax * shareOfAccount
  // Then no account can have more than its share either.
  if (bytes <= share || !isNew(state, command)) return undefined
  return bytes > bytesMax ? "full" : beyondShare(state, accountOf(state, command), share)
}

/** If there is no such session, the answer to an acquire is that it has expired. */
const isNew = (state: LockState, command: LockCommand): boolean => {
  if (command._tag === "SetValue") return true
  if (command._tag === "Transact" || command._tag === "KeyTxn") return bytesAskedBy(command) > 0
  if (command._tag !== "OpenSession" && command._tag !== "Acquire") return false
  const session = state.sessions.get(command.session)
  if (session === undefined) return command._tag === "OpenSession" || command.mint !== undefined
  if (command._tag === "OpenSession" || session.memory?.has(command.seq) === true) return false
  return state.locks.get(command.lock)?.find(session, command.owner) === undefined
}

/** Whose session the command is in, or makes; undefined for a client without a key. */
export const accountOf = (state: LockState, command: LockCommand): string | undefined => {
  if (command._tag === "OpenSession") return command.account
  if (command._tag === "SetValue") return state.sessions.get(command.session)?.account
  if (command._tag === "KeyTxn") return command.txn.account
  if (command._tag === "Transact") {
    const change = command.changes.find((one) => bytesOfChange(one) > 0)
    return change?._tag === "Take" ? change.account : change && state.sessions.get(change.session)?.account
  }
  if (command._tag !== "Acquire") return undefined
  return command.mint === undefined ? state.sessions.get(command.session)?.account : command.mint.account
}

/** What an account has a limit for does not count: it may have as much as that says. */
const beyondShare = (state: LockState, account: string | undefined, share: number): NoRoom | undefined => {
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

const shareOfAccount = 0.5
