/**
 * Keeps the requests of a session within what a node remembers for it. A node keeps all outcomes after the oldest
 * request that is not done. If that is a waiter, it gets a new number, and stays the same waiter for the node. If it is
 * anything else, new numbers for waiters would not help.
 */
import type { BriefMap } from "../../data/BriefMap.ts"
import type { Seqs } from "./SequenceWindow.ts"

/** How many outcomes a node may have to keep for one session. It leaves room for the release of each grant. */
export const windowMax = 2_048

/** An acquire that is not decided. */
export interface Waiter {
  readonly seq: number
  readonly renumber: (seqs: Seqs) => void
}

/** `waiters` are in the order of their numbers. */
export const makeRoom = (seqs: Seqs, waiters: BriefMap<Waiter, true>): void => {
  if (waiters.size >= seqs.window / 2) return
  for (let left = waiters.size; left > 0 && seqs.window >= windowMax / 2; left--) {
    const [oldest] = waiters.keys()
    if (oldest === undefined || oldest.seq !== seqs.doneThrough + 1) return
    waiters.delete(oldest)
    waiters.set(oldest, true)
    oldest.renumber(seqs)
  }
}
