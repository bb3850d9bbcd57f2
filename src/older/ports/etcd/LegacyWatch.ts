/**
 * Serves etcd watches as release 5a4fc2e did (see `LegacyKeyMapping.ts`). That release has no revision history, so a
 * watch compares the current state with the state that the client last saw. The state is one key or the holder of one
 * lock, and is identified by its mod revision.
 */
import { Effect, Schedule } from "effect"
import type { Backend, Client } from "../../../ports/etcd/Backend.ts"
import type { GrpcError } from "../../../ports/etcd/grpc/GrpcError.ts"
import { leaseMin } from "../../../ports/etcd/LeaseIds.ts"
import * as Messages from "../../../ports/etcd/Messages.ts"
import {
  claimOf,
  holderKey,
  type KeyValue,
  modRevisionMin,
  ofHolder,
  parseKey,
  pollOnEvents,
  readHolders,
  readKey
} from "./LegacyKeyMapping.ts"
import { lockOf, needsUpgrade, rejectNestedLocks } from "./LegacyKv.ts"

export const isLegacyRevision = (revision: bigint): boolean => revision >= modRevisionMin

type Deliver<E> = (events: ReadonlyArray<Messages.Event>, revision: bigint) => Effect.Effect<void, E>

const retryMillis = 500

export const open = (backend: Backend, client: Client, request: Messages.WatchCreateRequest) => {
  const queue = lockOf(request)
  if (queue === null && request.rangeEnd.length > 0) return Effect.fail(needsUpgrade())
  const key = parseKey(request.key)
  const subject = queue === null && "lease" in key
    ? claimOf(backend, client, key.lock, key.lease)
    : { lock: queue ?? key.lock }
  const readHolder = (lock: string) =>
    Effect.map(
      readHolders(backend, client, lock),
      ([holder]) => holder === undefined ? null : ofHolder(holderKey(lock, holder.token), holder)
    )
  const read = Effect.retry(queue === null ? readKey(backend, client, request.key) : readHolder(queue), {
    while: ({ status }) => status === "unavailable",
    schedule: Schedule.spaced(retryMillis)
  })
  const run = <E>(deliver: Deliver<E>): Effect.Effect<never, E | GrpcError> => {
    let seen: KeyValue | null | undefined
    const report = Effect.flatMap(read, (current) => {
      const events = seen === undefined ? sinceStart(request, current) : between(seen, current)
      seen = current
      return events.length === 0 ? Effect.void : deliver(events, events.at(-1)!.kv!.modRevision!)
    })
    return pollOnEvents<never, E | GrpcError>(backend, subject, Effect.as(report, null))
  }
  return Effect.as(queue === null ? Effect.void : rejectNestedLocks(backend, client, queue), run)
}

const put = (kv: KeyValue): Messages.Event => ({ type: Messages.eventTypes.put, kv })

/**
 * Builds a delete event with revision 1. If a client later resumes its watch at revision 2, the server can tell that
 * the client last saw the key deleted.
 */
const deleted = (key: Buffer): Messages.Event => ({ type: Messages.eventTypes.delete, kv: { key, modRevision: 1n } })

const sinceStart = (
  { key, rangeEnd, startRevision }: Messages.WatchCreateRequest,
  current: KeyValue | null
): ReadonlyArray<Messages.Event> => {
  if (startRevision === 0n) return []
  if (current === null) return rangeEnd.length > 0 || startRevision <= 2n ? [] : [deleted(key)]
  return startRevision === current.modRevision || startRevision === current.modRevision + 1n ? [] : [put(current)]
}

const between = (before: KeyValue | null, after: KeyValue | null): ReadonlyArray<Messages.Event> => {
  if (before === null) return after === null ? [] : [put(after)]
  if (after === null) return [deleted(before.key)]
  // A waiter's create revision changes from its lease to its token.
  const isSameClaim = before.createRevision === after.createRevision || before.createRevision >= leaseMin
  if (!isSameClaim) return [deleted(before.key), put(after)]
  return before.value.equals(after.value) ? [] : [put(after)]
}
