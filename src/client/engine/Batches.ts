/**
 * Groups the operations of calls by session, in batches that fit in a frame.
 */
import type { Group, Operation } from "../../api/rpc/StreamProtocol.ts"
import type { Call, CallSession } from "./PendingCall.ts"

export type Batch = ReadonlyArray<Group>

/** The size limit of a request batch, well below the 1 MiB frame limit of a node. */
const batchBytesMax = 512 * 1024

/** Splits calls into batches that fit in a frame. Within a batch, sessions are ordered by their first call. */
export const packBatches = (calls: ReadonlyArray<Call>, now: number): ReadonlyArray<Batch> => {
  const batches: Array<Batch> = []
  let bySession = new Map<CallSession | null, Array<Operation>>()
  let bytes = 0
  for (const call of calls) {
    const operation = call.operation(call.id, now)
    bytes += estimateBytes(operation)
    if (bytes > batchBytesMax && bySession.size > 0) {
      batches.push(batchOf(bySession))
      bySession = new Map()
      bytes = estimateBytes(operation)
    }
    const operations = bySession.get(call.session)
    if (operations === undefined) bySession.set(call.session, [operation])
    else operations.push(operation)
  }
  if (bySession.size > 0) batches.push(batchOf(bySession))
  return batches
}

const batchOf = (bySession: ReadonlyMap<CallSession | null, ReadonlyArray<Operation>>): Batch => {
  // A loop, because `Array.from` with a callback is slow for a map.
  const batch: Array<Batch[number]> = []
  for (const [session, operations] of bySession) {
    const id = session?.id ?? null
    batch.push(id === null ? { operations } : { session: id, seqDone: session!.seqDone, operations })
  }
  return batch
}

const operationOverheadBytes = 96
const heldLockOverheadBytes = 32

/** Estimates an operation's encoded size. A UTF-16 code unit takes at most three bytes in UTF-8. */
const estimateBytes = (operation: Operation): number => {
  let bytes = operationOverheadBytes
  if ("lock" in operation) bytes += 3 * operation.lock.length
  if ("owner" in operation) bytes += 3 * operation.owner.length
  if (operation._tag === "Acquire") {
    const { holding, traceparent = "", value = "" } = operation
    bytes += traceparent.length + 3 * value.length
    if (holding !== undefined) { for (const { name } of holding) bytes += heldLockOverheadBytes + 3 * name.length }
  } else if (operation._tag === "OpenSession" || operation._tag === "Free") {
    bytes += 3 * (operation.label?.length ?? 0)
    if (operation._tag === "Free") bytes += 3 * (operation.reason?.length ?? 0)
  }
  return bytes
}
