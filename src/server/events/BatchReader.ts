/**
 * Reads the event log on behalf of many watchers. Watchers with the same filter (`View`) and position share one batch,
 * which is filtered and encoded only once.
 */
import type { ClusterEvent, EventLog, Missing, Position, Read } from "../../node/EventLog.ts"
import { Batch, idOf, SharedEvent, toWatchEvent } from "./EventBatch.ts"

/** A watcher's event filter: the lock names and prefixes to watch. */
export interface View {
  /** A cache key. Two views have the same key if and only if they are equal. */
  readonly key: string
  readonly names: ReadonlySet<string>
  readonly prefixes: ReadonlyArray<string>
}

/** Creates a watcher's event filter. Each scope is a lock name, or a prefix that ends in `*`. */
export const makeView = (scopes: ReadonlyArray<string>): View => {
  const isPrefix = (scope: string) => scope.endsWith("*")
  return {
    key: JSON.stringify(scopes),
    names: new Set(scopes.filter((scope) => !isPrefix(scope))),
    prefixes: scopes.filter(isPrefix).map((scope) => scope.slice(0, -1))
  }
}

/** Whether an event passes a watcher's filter. Leader changes always pass, and changes of a lock's value never do. */
const matches = ({ names, prefixes }: View, event: ClusterEvent): boolean => {
  if (event.kind === "leader") return true
  const { kind, lock } = event
  return kind !== "changed" && (names.has(lock) || prefixes.some((prefix) => lock.startsWith(prefix)))
}

interface ReadResult {
  readonly batch: Batch
  /** The reason why events before this batch are missing, or null if there is no gap. */
  readonly missing: Missing | null
  /**
   * If events are missing, the position at which the gap ends: just before the oldest event that the node still has.
   */
  readonly gapEnd: Position
  /** The position for the next read. */
  readonly upTo: Position
}

export type BatchReader = (view: View, after: Position) => ReadResult

/** The maximum number of events per read, which bounds the memory that a slow watcher can retain. */
const readMax = 1024

/** Creates a batch reader. The reader caches all its results, so use it for only one delivery round. */
export const makeBatchReader = (log: Pick<EventLog, "read">): BatchReader => {
  const reads = new Map<string, SharedRead>()
  const results = new Map<string, ReadResult>()
  return (view, after) => {
    const position = idOf(after)
    const key = `${position} ${view.key}`
    const cached = results.get(key)
    if (cached !== undefined) return cached
    const shared = reads.get(position) ?? { read: log.read(after, readMax), converted: [] }
    reads.set(position, shared)
    const result = filter(shared, view)
    results.set(key, result)
    return result
  }
}

interface SharedRead {
  readonly read: Read
  /** The API form of each event that has matched a watcher's filter, indexed like the events that were read. */
  readonly converted: Array<SharedEvent>
}

const filter = ({ converted, read: { events, missing, upTo } }: SharedRead, view: View): ReadResult => {
  const matching: Array<SharedEvent> = []
  events.forEach((event, index) => {
    if (!matches(view, event.payload)) return
    matching.push(converted[index] ??= new SharedEvent(toWatchEvent(event)))
  })
  const first = events[0]?.position
  const gapEnd = first === undefined ? upTo : { index: first.index, n: first.n - 1 }
  return { batch: new Batch(matching), missing, gapEnd, upTo }
}
