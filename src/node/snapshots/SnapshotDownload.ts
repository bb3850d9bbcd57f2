/**
 * Downloads a snapshot file in chunks whose size follows the link's throughput. Heartbeats share the connection, so
 * a chunk takes about a tenth of a second, and all requested chunks together about a second.
 *
 * A late chunk is usually just slow, so a timeout requests only its first byte, as a probe. Responses arrive in order:
 * if that byte arrives before the chunk, the chunk was lost. Only then are the pending requests repeated.
 */
import { Effect, Option, Queue } from "effect"
import { crc32 } from "node:zlib"
import type { IncomingSnapshot, SnapshotStoreError, StoredSnapshot } from "../../storage/SnapshotStore.ts"
import type { PeerMessageOf } from "../../transport/PeerMessage.ts"

export type Chunk = PeerMessageOf<"SnapshotChunk">
type ChunkRequest = PeerMessageOf<"SnapshotWanted">

/** A sender of any release queues up to 16 requests. Half of that capacity is reserved for probes. */
const requestsMax = 8
const [chunkBytesMin, chunkBytesMax] = [8 * 1024, 256 * 1024]
const probeMillis = 1_000
const halfLifeMillis = 500

interface Source {
  /** The responses to the requests. */
  readonly chunks: Queue.Dequeue<Chunk>
  readonly send: (requests: ReadonlyArray<ChunkRequest>) => Effect.Effect<void>
  /** Monotonic time in milliseconds. */
  readonly now: () => number
}

export const makeChunkQueue: Effect.Effect<Queue.Queue<Chunk>> = Queue.dropping<Chunk>(2 * requestsMax)

/** Requests the rest of the file, and appends the responses. */
export const download = Effect.fnUntraced(function*(
  { bytes, checksum }: StoredSnapshot,
  file: Pick<IncomingSnapshot, "append" | "offset">,
  { chunks, now, send }: Source
): Effect.fn.Return<void, SnapshotStoreError> {
  const pending: Array<ChunkRequest> = []
  let requested = file.offset()
  // The recently received bytes: a sum that halves every `halfLifeMillis`.
  let deliveredBytes = 0
  let deliveredAt = now()
  while (file.offset() < bytes) {
    const length = Math.min(chunkBytesMin + Math.floor(deliveredBytes / requestsMax), chunkBytesMax)
    for (; requested < bytes && pending.length < requestsMax; requested += length) {
      pending.push({ _tag: "SnapshotWanted", checksum, offset: requested, length })
      yield* send(pending.slice(-1))
    }
    const [next, probe] = [pending[0]!, { ...pending[0]!, length: 1 }]
    const chunk = yield* Effect.timeoutOption(Queue.take(chunks), probeMillis)
    if (Option.isNone(chunk)) yield* send([probe])
    else if (isResponseTo(next, chunk.value, bytes)) {
      pending.shift()
      yield* file.append(chunk.value.offset, chunk.value.bytes)
      deliveredBytes = deliveredBytes / 2 ** ((now() - deliveredAt) / halfLifeMillis) + chunk.value.bytes.length
      deliveredAt = now()
    } else if (isResponseTo(probe, chunk.value, bytes)) yield* send([...pending])
  }
})

/** A duplicate, out-of-order or corrupt chunk is dropped. The next probe detects the gap. */
const isResponseTo = ({ length, offset }: ChunkRequest, chunk: Chunk, fileBytes: number): boolean =>
  chunk.offset === offset && chunk.bytes.length === Math.min(length, fileBytes - offset) &&
  crc32(chunk.bytes) === chunk.crc
