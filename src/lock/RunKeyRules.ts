/**
 * Rules for run keys, with which a job runs once for each key (see `docs/reference/semantics.md`).
 *
 * No claim has a key that its lock remembers as complete: a completion removes the waiters with its key, and a later
 * acquire with that key never joins the queue. The rules that grant locks therefore need not know about keys.
 */
import { leaveAll } from "./BulkWaiterRemoval.ts"
import type { Claim } from "./Claim.ts"
import { Completion, completionsPerLockMax, type LockCompletions } from "./Completions.ts"
import type { LockName } from "./Identifiers.ts"
import type { Acquire, Forget } from "./LockCommand.ts"
import type { CompletedRun, LockReply } from "./LockReply.ts"
import type { LockState } from "./LockState.ts"
import { addCompletion } from "./TableInsertion.ts"

/** Returns the run that completed the acquire's key, if the lock remembers one. */
export const completedRunOf = (state: LockState, { lock, params }: Acquire): CompletedRun | undefined =>
  state.completions.withKey(lock, params.runKey)?.run

export const alreadyDoneReply = (run: CompletedRun): LockReply => ({ _tag: "AlreadyDone", run })

/** Ends a grant, records its key as complete, and replies to all waiters with that key. */
export const complete = (state: LockState, holder: Claim, runKey: string): void => {
  const { lock, session: { account, label }, token } = holder
  const run = { runKey, token: token!, label, completedAtMs: state.recorder.wallMillis }
  const earlier = state.completions.of(lock.name)
  if (earlier.length >= completionsPerLockMax) remove(state, lock.name, earlier.slice(0, 1))
  addCompletion(state, new Completion(lock.name, run, account, ++state.created))
  state.recorder.completed(holder, state.time)
  state.free(holder)
  const waiters: Array<Claim> = []
  for (let claim = lock.firstWaiting; claim !== undefined; claim = claim.next) {
    if (claim.params.runKey === runKey) waiters.push(claim)
  }
  leaveAll(state, waiters, () => ({ reply: alreadyDoneReply(run), departure: { kind: "AlreadyDone", run } }))
}

/** Deletes the records of one lock, or of the next batch of locks with a prefix. */
export const forget = (state: LockState, command: Forget): void => {
  const { locks, cursor } = command.byPrefix === true
    ? nextBatch(state, command)
    : { locks: [{ name: command.lock, completions: state.completions.of(command.lock) }], cursor: null }
  let count = 0
  for (const { completions, name } of locks) {
    const matching = completions.filter(({ run }) => command.runKey === undefined || run.runKey === command.runKey)
    if (matching.length > 0) remove(state, name, matching)
    count += matching.length
  }
  state.reply(command.request, { _tag: "Forgotten", count, cursor })
}

/** A batch ends with the lock that reaches this number of records. It is part of the entry format. */
const recordsPerBatch = 1_000

const nextBatch = (state: LockState, { after, lock: prefix }: Forget) => {
  const locks: Array<LockCompletions> = []
  let records = 0
  for (const lock of state.completions.from(after ?? prefix)) {
    if (!lock.name.startsWith(prefix)) break
    if (lock.name === after) continue
    if (records >= recordsPerBatch) return { locks, cursor: locks.at(-1)!.name }
    locks.push(lock)
    records += lock.completions.length
  }
  return { locks, cursor: null }
}

const remove = (state: LockState, name: LockName, completions: ReadonlyArray<Completion>): void => {
  for (const completion of completions) state.records.remove(state.changing(completion))
  state.completions.remove(name, completions)
}
