/**
 * Reads the event log for many watchers. Watchers with the same view and position get the same batch, so it is filtered
 * and encoded only once.
 */
import type { EventLog, Happening, Missing, Position, Read } from "../../node/EventLog.ts"
import { Batch, idOf, SharedEvent, toWatchEvent } from "./EventBatch.ts"

/** The events that a watcher receives: those of these locks, in the format that it supports. */
export interface View {
  /** Equal exactly for equal views. */
  readonly key: string
  readonly isLegacy: boolean
  readonly names: ReadonlySet<string>
  readonly prefixes: ReadonlyArray<string>
}

/** `scopes` are names, and prefixes that end in `*`. */
export const makeView = (scopes: ReadonlyArray<string>, isLegacy: boolean): View => {
  const isPrefix = (scope: string) => scope.endsWith("*")
  return {
    key: JSON.stringify([isLegacy, ...scopes]),
    isLegacy,
    names: new Set(scopes.filter((scope) => !isPrefix(scope))),
    prefixes: scopes.filter(isPrefix).map((scope) => scope.slice(0, -1))
  }
}

/** Every watcher receives leader changes, and none receives value changes. */
const matches = ({ names, prefixes }: View, event: Happening): boolean => {
  if (event.kind === "leader") return true
  const { kind, lock } = event
  return kind !== "changed" && (names.has(lock) || prefixes.some((prefix) => lock.startsWith(prefix)))
}

interface ReadResult {
  readonly batch: Batch
  /** Why events before the batch are missing; null if none are. */
  readonly missing: Missing | null
  /** If events are missing: the position before the oldest event that the node still has. */
  readonly gapEnd: Position
  /** The position for the next read. */
  readonly upTo: Position
}

export type BatchReader = (view: View, after: Position) => ReadResult

/** The most events that a slow watcher keeps in the node's memory. */
const readMax = 1024

/** A reader caches all its results, so use it for one round only. */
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
  /** The events that have matched some view, by index. */
  readonly converted: Array<SharedEvent>
}

const filter = ({ converted, read: { events, missing, upTo } }: SharedRead, view: View): ReadResult => {
  const matching: Array<SharedEvent> = []
  events.forEach((event, index) => {
    if (!matches(view, event.happening)) return
    const shared = converted[index] ??= new SharedEvent(toWatchEvent(event))
    const supported = view.isLegacy ? shared.legacy : shared
    if (supported !== null) matching.push(supported)
  })
  const first = events[0]?.position
  const gapEnd = first === undefined ? upTo : { index: first.index, n: first.n - 1 }
  return { batch: new Batch(matching), missing, gapEnd, upTo }
}
