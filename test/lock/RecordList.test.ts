/**
 * Compares the state's memory estimate with V8's heap. The estimate decides when a cluster is full, so it must be
 * accurate for both small and large records, including after a restart.
 */
import { assert, describe, it } from "@effect/vitest"
import type { AcquireInput } from "../../src/lock/AcquireParams.ts"
import type { LockCommand } from "../../src/lock/LockCommand.ts"
import { type LockTable, makeLockTable } from "../../src/lock/LockTable.ts"
import * as Codec from "../../src/node/codec/Codec.ts"
import { acquire, acquireImplicit, complete, open, queue, release } from "./support/commands.ts"
import { heapBytes } from "./support/heap.ts"
import { restored, snapshotChunksOf } from "./support/snapshots.ts"

/** Round-trips the commands through the codec, so that each string is newly allocated, as on a follower. */
const apply = (table: LockTable, commands: ReadonlyArray<LockCommand>): void => {
  const { commands: read, note } = Codec.batch.decode(
    Codec.batch.encode({ commands, note: { wallMillis: 1, historyMax: 0 } })
  )
  table.apply(0, read, note)
  table.takeEvents()
}

const long = (length: number, at: number): string => String(at).padStart(length, "-")
const hour = 3_600_000
const held = (at: number, options: AcquireInput & { readonly lock?: string; readonly owner?: string } = {}) =>
  acquire(`node1/3f9a02bc11ef/${at}`, `s${at % 50}`, { lock: `jobs/${at}`, ...options })

/** For each workload: the number of iterations, and the commands of each iteration. */
const shapes: Readonly<Record<string, readonly [number, (at: number) => ReadonlyArray<LockCommand>]>> = {
  "tiny locks of a few sessions": [10_000, (at) => [held(at)]],
  "a session for each lock": [
    5_000,
    (at) => [open(long(64, at), hour), acquire(`r${at}`, long(64, at), { lock: `jobs/${at}` })]
  ],
  "implicit sessions": [
    5_000,
    (
      at
    ) => [
      acquireImplicit(`r${at}`, long(64, at), { lock: `jobs/${at}`, implicitSession: { ttlMs: hour, label: "worker" } })
    ]
  ],
  "sessions without locks": [10_000, (at) => [open(long(64, at), hour)]],
  "long names and owners": [5_000, (at) => [held(at, { lock: long(500, at), owner: long(120, at) })]],
  "completed run keys of different locks": [
    5_000,
    (at) => [held(at, { runKey: long(40, at) }), complete(`c${at}`, `s${at % 50}`, at + 1, { lock: `jobs/${at}` })]
  ],
  "long values": [2_000, (at) => [held(at, { value: long(4_000, at) })]],
  "long values outside Latin-1": [2_000, (at) => [held(at, { value: "€".repeat(1_300) + at })]],
  // This workload is close to the upper bound, so it needs enough iterations to make V8's overhead negligible.
  "one long queue": [40_000, (at) => [queue(`node1/3f9a02bc11ef/${at}`, `s${at % 50}`, { owner: String(at) })]],
  "waiters that hold other locks": [
    5_000,
    (
      at
    ) => [
      queue(`r${at}`, `s${at % 50}`, {
        lock: `jobs/${at >> 1}`,
        owner: String(at),
        holding: [{ name: `kept/${at}`, token: 1e9 + at }]
      })
    ]
  ],
  "releases stored for deduplication": [
    5_000,
    (at) => [held(at, { lock: long(100, at) }), release(`end${at}`, `s${at % 50}`, at + 1, { lock: long(100, at) })]
  ],
  // Enough iterations that a few hundred kilobytes of V8 overhead are negligible.
  "short releases after a long one": [
    40_000,
    (at) => {
      const lock = long(at < 50 ? 500 : 20, at)
      return [held(at, { lock }), release(`end${at}`, `s${at % 50}`, at + 1, { lock })]
    }
  ]
}

/** Returns only a snapshot. A restored table could share strings with a live original, and would then seem smaller. */
const fill = ([count, shape]: typeof shapes[string]) => {
  const table = makeLockTable()
  apply(table, Array.from({ length: 50 }, (_, at) => open(`s${at}`, hour)))
  const [heap, estimate] = [heapBytes(), table.bytes()]
  for (let at = 0; at < count; at += 100) {
    apply(table, Array.from({ length: 100 }, (_, more) => shape(at + more)).flat())
  }
  assertClose(table.bytes() - estimate, heapBytes() - heap)
  return { chunks: snapshotChunksOf(table.snapshot()), held: table.totals().held }
}

describe("The state's memory estimate", () => {
  it.each(Object.entries(shapes))("the memory estimate is close to actual heap use for %s", (_name, workload) => {
    const { chunks, held } = fill(workload)
    const heap = heapBytes()
    const copy = restored(chunks)
    assertClose(copy.bytes(), heapBytes() - heap)
    // Keeps the table reachable until here.
    assert.strictEqual(copy.totals().held, held)
  })
})

/** Asserts that the estimate is within the tolerance that docs/operate/scaling.md documents. */
const assertClose = (estimate: number, heap: number): void => {
  const ratio = estimate / heap
  assert.isTrue(ratio > 0.85 && ratio < 1.6, `estimated ${estimate}, and V8 has ${heap}: ${ratio.toFixed(2)}`)
}
