/**
 * Run keys: a lock remembers the keys that its holders have completed, and is never granted for such a key.
 *
 * Only a release with `complete` adds a record. Only `Forget`, or 256 later completions of the same lock, remove it.
 */
import type { Acquire, AlreadyDone, CompletedRun, Forget } from "./Commands.ts"
import { leave } from "./Expiry.ts"
import { type Claim, latestAttempt, settle, type State } from "./State.ts"

const completionsMax = 256
const forgetBatchRecords = 1_000

/** The records of a lock, oldest first. */
export const completionsOf = ({ completions }: State, lock: string): ReadonlyArray<CompletedRun> =>
  completions.get(lock) ?? []

/** The reply to an acquire whose key the lock has completed. */
export const alreadyDone = (state: State, { lock, params }: Acquire): AlreadyDone | undefined => {
  const run = completionsOf(state, lock).find(({ runKey }) => runKey === params.runKey)
  return run && { _tag: "AlreadyDone", run }
}

/** Records the key of a grant that its holder has just released, and replies to the waiters with that key. */
export const complete = (state: State, { command: { params: { runKey } }, lock, session, token }: Claim): void => {
  if (runKey === undefined) return
  const run = { runKey, token, label: session.label, completedAtMs: state.wallMillis }
  state.completions.set(lock.name, [...completionsOf(state, lock.name), run].slice(-completionsMax))
  for (const claim of lock.claims) {
    if (claim.phase !== "waiting" || claim.command.params.runKey !== runKey) continue
    settle(state, latestAttempt(claim), { _tag: "AlreadyDone", run })
    leave(state, claim, { _tag: "AlreadyDone", run })
  }
}

/** Deletes records. A prefix covers locks in name order, until they have had 1,000 records. */
export const forget = (state: State, { after, byPrefix, lock, request, runKey }: Forget): void => {
  const names = [...state.completions.keys()].toSorted(byCodePoints).filter((name) =>
    byPrefix ? name.startsWith(lock) && (after === undefined || byCodePoints(name, after) > 0) : name === lock
  )
  let [count, seen, covered] = [0, 0, 0]
  for (; covered < names.length && seen < forgetBatchRecords; covered++) {
    const name = names[covered]!
    const runs = completionsOf(state, name)
    const kept = runs.filter((run) => runKey !== undefined && run.runKey !== runKey)
    if (kept.length === 0) state.completions.delete(name)
    else state.completions.set(name, kept)
    seen += runs.length
    count += runs.length - kept.length
  }
  settle(state, request, { _tag: "Forgotten", count, cursor: covered < names.length ? names[covered - 1]! : null })
}

const byCodePoints = (left: string, right: string): number => {
  const [one, other] = [sortKeyOf(left), sortKeyOf(right)]
  return one < other ? -1 : Number(one > other)
}

const sortKeyOf = (name: string): string =>
  Array.from(name, (character) => character.codePointAt(0)!.toString(16).padStart(6, "0")).join("")
