/**
 * Reports the period after a restore from a backup, in which the cluster grants no lock. Without an explanation, every
 * lock would appear to be held by another client.
 */
import { Duration, Effect, Layer, Schedule } from "effect"
import { LockHeld, WaitTimeout } from "../../api/Problems.ts"
import { RaftNode } from "../../node/RaftNode.ts"
import type { Settle } from "./Propose.ts"
import type { Perform } from "./SessionOperations.ts"

const rounded = (millis: number): string => Duration.format(Duration.seconds(Math.ceil(millis / 1000)))

export const restoreMessage = (restoreDelayMillis: number): string =>
  `The cluster was restored from a backup and grants no locks for another ${rounded(restoreDelayMillis)}, until the ` +
  "leases of the old cluster have expired."

/**
 * Adds an explanation to the `detail` of an acquire that fails during the waiting period after a restore. The error
 * type is unchanged, because programs depend on it.
 */
export const explainRestore =
  (node: Pick<RaftNode["Service"], "restoreDelayMillis">, perform: Perform): Perform =>
  (operation, inSession, settle) => {
    if (operation._tag !== "Acquire" || node.restoreDelayMillis() === 0) return perform(operation, inSession, settle)
    return perform(operation, inSession, (result) => settle(withRestoreDetail(result, node.restoreDelayMillis())))
  }

type Result = Parameters<Settle>[0]

const withRestoreDetail = (result: Result, restoreDelayMillis: number): Result => {
  if (restoreDelayMillis === 0) return result
  const detail = restoreMessage(restoreDelayMillis)
  if (result instanceof WaitTimeout) return new WaitTimeout({ detail })
  if (!(result instanceof LockHeld) || result.holders.length > 0) return result
  const { holders, lockDelayLeftMs, queueLength } = result
  return new LockHeld({ detail, holders, lockDelayLeftMs, queueLength })
}

const reminderMillis = 600_000

/**
 * The interval between checks for a restore. One check at startup is not enough, because a node that joins later learns
 * of the restore from a snapshot.
 */
const checkMillis = 5_000

/** Logs a warning every ten minutes while the cluster grants no locks after a restore. */
export const layer = Layer.effectDiscard(Effect.gen(function*() {
  const node = yield* RaftNode
  const check = Effect.suspend(() => {
    const left = node.restoreDelayMillis()
    if (left === 0) return Effect.void
    const warning = Effect.logWarning(
      "No lock is granted yet after the restore from a backup: wait, or restore again with --grant-now"
    )
    return Effect.andThen(Effect.annotateLogs(warning, { grantsIn: rounded(left) }), Effect.sleep(reminderMillis))
  })
  yield* Effect.forkScoped(Effect.repeat(check, Schedule.spaced(checkMillis)))
}))
