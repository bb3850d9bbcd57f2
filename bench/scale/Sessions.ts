/**
 * Opens many sessions and acquires their locks, in batches with bounded concurrency, as fast as the cluster accepts
 * them.
 */
import { Effect } from "effect"
import type { SessionId } from "../../src/api/FieldSchemas.ts"
import type { Operation } from "../../src/api/rpc/StreamProtocol.ts"
import type { BatchClient } from "./BatchClient.ts"

/** A TTL that outlasts any benchmark, because these sessions are not renewed. */
export const longTtlMillis = 86_400_000

const numbers = (from: number, until: number): ReadonlyArray<number> =>
  Array.from({ length: Math.max(0, until - from) }, (_, at) => from + at)

/** Processes the numbers below `count` in batches of `size`. */
const inBatches = <A, E, R>(
  count: number,
  size: number,
  work: (numbers: ReadonlyArray<number>) => Effect.Effect<A, E, R>
) =>
  Effect.forEach(
    numbers(0, Math.ceil(count / size)),
    (batch) => work(numbers(batch * size, Math.min(count, (batch + 1) * size))),
    { concurrency: batchesInFlight }
  )

const batchesInFlight = 4

export const open = Effect.fnUntraced(function*(client: BatchClient, count: number, ttlMs: number) {
  const opened = yield* inBatches(count, 1000, (some) =>
    client.ask((id) => [{
      operations: some.map((at) => ({ _tag: "OpenSession", id: id(), ttlMs, label: `client ${at}` }))
    }]))
  return opened.flat().map((answer) => {
    if (answer._tag !== "SessionOpened") throw new Error(`expected a session, got ${answer._tag}`)
    return answer.session
  })
})

/**
 * Acquires `locksEach` (at least two) distinct locks per session. The last acquire acknowledges the earlier outcomes,
 * so each session retains only one, like a client that acquires locks sequentially.
 */
export const hold = (client: BatchClient, sessions: ReadonlyArray<SessionId>, locksEach: number) =>
  inBatches(sessions.length, Math.max(1, Math.floor(1000 / locksEach)), (some) =>
    Effect.andThen(
      client.ask((id) =>
        some.map((at) => ({
          session: sessions[at]!,
          operations: numbers(0, locksEach - 1).map((lock) => acquire(id(), lock + 1, at * locksEach + lock))
        }))
      ),
      client.ask((id) =>
        some.map((at) => ({
          session: sessions[at]!,
          seqDone: locksEach - 1,
          operations: [acquire(id(), locksEach, (at + 1) * locksEach - 1)]
        }))
      )
    ))

const acquire = (id: number, seq: number, lock: number): Operation => ({
  _tag: "Acquire",
  id,
  seq,
  lock: `jobs/nightly/${String(lock).padStart(7, "0")}`,
  owner: "",
  waitMs: 0
})
