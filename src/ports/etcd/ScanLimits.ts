/**
 * Limits the transactions in progress that scan a range, because every node evaluates a batch without yielding.
 *
 * Scans for one key, as in the lock recipes, have many slots, half of them reserved for the first scan of each
 * connection. Few of them may scan a large range. Listings have the fewest slots, and at most one per connection.
 * Further transactions wait. `Backend.ts` has the numbers.
 */
import { Effect } from "effect"
import type { KeyTxn } from "../../lock/keys/EtcdTxnSchemas.ts"
import type { Backend, Client } from "./Backend.ts"

/** A transaction with more comparisons and operations counts as a listing. */
const partsMax = 8

/** Runs `evaluation` once the node has capacity for the scans of the transaction. */
export const withScanLimits = <A, E>(
  { node, scans }: Backend,
  { scanSlot, soleScan }: Client,
  { compare, failure, success }: KeyTxn,
  evaluation: Effect.Effect<A, E>
): Effect.Effect<A, E> => {
  const parts = [...compare, ...success, ...failure]
  const ranged = parts.filter((part) => "range" in part).filter(({ range }) => range.end !== undefined)
  if (parts.length > partsMax || ranged.some((part) => !("limit" in part && part.limit === 1))) {
    const limited = scans.manyKeys.withPermit(evaluation)
    return scanSlot === undefined ? limited : scanSlot.withPermit(limited)
  }
  if (ranged.length === 0) return evaluation
  // The lock recipes scan a queue for one key. The size is checked after the wait, during which the queue may grow.
  const scan = Effect.suspend(() =>
    node.freshness.staleness === null && ranged.every(({ range }) => node.table().isSmallRange(range.start, range.end!))
      ? evaluation
      : scans.largeRange.withPermit(evaluation)
  )
  return Effect.acquireUseRelease(
    Effect.sync(() => soleScan?.take(1) === true),
    (isSole) => (isSole ? scans.soleOneKey : scans.oneKey).withPermit(scan),
    (isSole) => Effect.sync(() => isSole && soleScan?.release())
  )
}
