/**
 * Lists locks like a directory: many locks that share their next name segment collapse into one row.
 *
 * The node lists locks in name order, so a group is contiguous. A large group is skipped rather than read to its end,
 * which keeps a refresh at one request per large group.
 */
import type { LockPage, LockView } from "../api/LockEndpoints.ts"
import type { LockSearch, Query } from "./Api.ts"

export interface LockGroup {
  readonly prefix: string
  readonly locks: ReadonlyArray<LockView>
  /** False if the group may contain more than `locks`. */
  readonly isComplete: boolean
}

export interface LockListing {
  readonly rows: ReadonlyArray<LockView | LockGroup>
  readonly hasMore: boolean
}

/** The minimum number of locks that collapse into one row. Locks in smaller groups are listed individually. */
const groupSizeMin = 6

/** A group is skipped once this many of its locks have been read. */
export const groupCountMax = 100

const requestsMax = 10

/** The name up to and including the first `/` or `:` after `parent`. */
const prefixOf = (name: string, parent: string) => {
  const index = name.slice(parent.length).search(/[/:]/)
  return index === -1 ? undefined : name.slice(0, parent.length + index + 1)
}

/** Builds a lock list cursor that skips all names with this prefix. A cursor is a lock name in base64url. */
const cursorAfter = (prefix: string) =>
  btoa(String.fromCodePoint(...new TextEncoder().encode(`${prefix}\u{10FFFF}`)))
    .replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")

interface Run {
  readonly prefix: string | undefined
  readonly locks: Array<LockView>
  isComplete: boolean
}

const rowsOf = (runs: ReadonlyArray<Run>) =>
  runs.flatMap(({ isComplete, locks, prefix }): LockListing["rows"] =>
    prefix === undefined || locks.length < groupSizeMin ? locks : [{ prefix, locks, isComplete }]
  )

/** Up to `limit` rows for the locks whose names start with `parent`. */
export const groupedLocks = (
  list: (search: LockSearch) => Query<LockPage>,
  parent: string,
  limit: number
): Query<LockListing> => ({
  key: `groups ${limit} ${parent}`,
  load: async () => {
    const runs: Array<Run> = []
    const readFrom = async (search: LockSearch, requestsLeft: number): ReturnType<Query<LockListing>["load"]> => {
      const { ageMs, data: { cursor, locks } } = await list(search).load()
      for (const lock of locks) {
        const [prefix, run] = [prefixOf(lock.name, parent), runs.at(-1)]
        if (run !== undefined && run.prefix === prefix) run.locks.push(lock)
        else runs.push({ prefix, locks: [lock], isComplete: true })
      }
      const last = runs.at(-1)
      const isDone = requestsLeft === 1 || rowsOf(runs).length >= limit
      const skipped = last !== undefined && last.locks.length >= groupCountMax ? last.prefix : undefined
      if (last !== undefined && cursor !== null && (isDone || skipped !== undefined)) last.isComplete = false
      if (cursor !== null && !isDone) {
        return readFrom({ ...search, cursor: skipped === undefined ? cursor : cursorAfter(skipped) }, requestsLeft - 1)
      }
      const rows = rowsOf(runs)
      return { ageMs, data: { rows: rows.slice(0, limit), hasMore: cursor !== null || rows.length > limit } }
    }
    // An explicit order makes this a search, whose results include the longest wait.
    return readFrom({ ...(parent === "" ? {} : { prefix: parent }), order: "name", limit }, requestsMax)
  }
})
