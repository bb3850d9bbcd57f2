/**
 * Finds the locks with the longest waits or holds, apart from leader elections. An election is meant to be held for
 * long while its standbys wait, so the stuck-lock alert ignores the same prefix.
 */
import type { LockPage, LockView } from "../api/LockEndpoints.ts"
import type { LockSearch, Query } from "./Api.ts"

export interface TopLocks {
  readonly locks: ReadonlyArray<LockView>
  /** The elections that were skipped. */
  readonly elections: ReadonlyArray<LockView>
}

const topLockCount = 5

/** The node cannot exclude a prefix, so the search is repeated with the next limit while elections fill the result. */
const limits = [10, 100, 1000]

const isElection = ({ name }: LockView) => name.startsWith("elections/")

export const topLocks = (list: (search: LockSearch) => Query<LockPage>, order: "held" | "waited"): Query<TopLocks> => {
  const load = async ([limit = 0, ...larger]: ReadonlyArray<number>): ReturnType<Query<TopLocks>["load"]> => {
    const { ageMs, data: { locks: found } } = await list({ order, limit }).load()
    const locks = found.filter((lock) => !isElection(lock)).slice(0, topLockCount)
    if (locks.length < topLockCount && found.length === limit && larger.length > 0) return load(larger)
    return { ageMs, data: { locks, elections: found.filter(isElection) } }
  }
  return { key: `top ${order}`, load: () => load(limits) }
}
