/**
 * Reads the revision log for etcd watches. A page of results is never partial: it either contains every event in its
 * range of revisions, or reports that those revisions have been compacted.
 */
import type { LockState } from "../LockState.ts"
import { EtcdRangeScan, Rejection } from "./EtcdRangeScan.ts"
import type { KeyEvent, KeyEventPage, KeyEventsQuery, KeyValue, TouchedKeys } from "./EtcdTxnSchemas.ts"
import { isVisible, namesOf, project } from "./LocksAsEtcdKeys.ts"
import type { Change } from "./Revisions.ts"

/** The size limits of a page of watch events. The page ends after the revision in which either limit is reached. */
const changesPerPage = 2_000
const eventsPerPage = 64

export const keyEvents = (state: LockState, query: KeyEventsQuery): KeyEventPage => {
  const { compactedThrough, isOn } = state.revisions
  if (!isOn) return { events: [], through: 0 }
  const compacted = query.from > compactedThrough ? [] : compactedEvents(state, query)
  if (compacted === null) return { events: [], through: compactedThrough, failure: "compacted" }
  const events = [...compacted]
  let [through, scanned] = [0, 0]
  for (const change of state.revisions.from(Math.max(query.from, compactedThrough + 1))) {
    const isFull = scanned++ >= changesPerPage || events.length >= eventsPerPage
    if (isFull && change.revision > through) return { events, through, more: true }
    through = change.revision
    const found = eventsOf(change, query)
    if (found.length === 0) continue
    if (!isVisible(query.range, (change.after ?? change.before)!)) return { events: [], through, failure: "hidden" }
    events.push(...found)
  }
  return { events, through: state.lastToken }
}

export const touchedKeys = ({ lastToken, revisions }: LockState, after: number | null): TouchedKeys => {
  if (!revisions.isOn) return { revision: 0, touched: [] }
  if (after === null || after < revisions.compactedThrough) return { revision: lastToken, touched: null }
  const touched = Array.from(
    revisions.from(after + 1),
    ({ after, before, revision }) => ({ revision, keys: namesOf((after ?? before)!) })
  )
  return { revision: lastToken, touched }
}

const eventsOf = ({ after, before, revision }: Change, { account, range }: KeyEventsQuery): ReadonlyArray<KeyEvent> => {
  const [old, current] = [before, after].map((image) => image === undefined ? [] : project(image, range, account))
  const events: Array<KeyEvent> = []
  for (const previous of old!) {
    if (!current!.some(({ key }) => key === previous.key)) events.push({ revision, key: previous.key, previous })
  }
  for (const kv of current!) {
    const previous = old!.find(({ key }) => key === kv.key)
    if (previous?.modRevision === kv.modRevision) continue
    events.push({ revision, key: kv.key, kv, ...(previous && { previous }) })
  }
  return events
}

/**
 * Reconstructs watch events that have been compacted from the revision log, or returns null if that is impossible.
 *
 * Reconstruction works only for a watch on a single key. The key must have existed at the oldest retained revision,
 * with no change after the revision `from`. This is the usual case for a client that waits for a lock.
 */
const compactedEvents = (state: LockState, query: KeyEventsQuery): ReadonlyArray<KeyEvent> | null => {
  const kv = query.range.end === undefined ? oldestKnown(state, query) : undefined
  if (kv === undefined || kv.modRevision > query.from) return null
  if (kv.modRevision < query.from) return []
  return kv.version === 1 ? [{ revision: kv.modRevision, key: kv.key, kv }] : null
}

const oldestKnown = (state: LockState, query: KeyEventsQuery): KeyValue | undefined => {
  const { account, range } = query
  const aliasedLock = /^(.*)\/holder-\d+$/s.exec(range.start)?.[1]
  for (const change of state.revisions.from(state.revisions.compactedThrough + 1)) {
    const image = (change.after ?? change.before)!
    if (range.start !== image.lock && range.start !== image.key.name && aliasedLock !== image.lock) continue
    const [event] = eventsOf(change, query)
    if (event !== undefined) return isVisible(range, image) ? event.previous : undefined
  }
  try {
    return new EtcdRangeScan(state, account, "read").find(range)?.kv
  } catch (error) {
    if (error instanceof Rejection) return undefined
    throw error
  }
}
