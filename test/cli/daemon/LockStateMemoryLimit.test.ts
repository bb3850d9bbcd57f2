/** Compares the heap reserved for log entries, events and history with the memory that V8 reports for them. */
import { assert, describe, it } from "@effect/vitest"
import { budgetFor, entryBytes, eventBytes, holdBytes } from "../../../src/cli/daemon/LockStateMemoryLimit.ts"
import { makeLockTable } from "../../../src/lock/LockTable.ts"
import * as Codec from "../../../src/node/codec/Codec.ts"
import { EventLog } from "../../../src/node/EventLog.ts"
import { acquire, open, release } from "../../lock/support/commands.ts"
import { heapBytes } from "../../lock/support/heap.ts"

const count = 10_000
const note = { wallMillis: 1_700_000_000_000, historyMax: count }

/** One log entry per lock, which acquires and releases it. */
const cycles = () =>
  Array.from({ length: count }, (_, at) => {
    const lock = { lock: `nightly/report-of-customer-${at}` }
    const commands = [acquire(`node1/3f9a02bc11ef/${at}`, "s", lock), release(`end${at}`, "s", at + 1, lock)]
    return Codec.batch.encode({ commands, note })
  })

describe("The heap budget", () => {
  it("the heap budget reserves enough for log entries, events and history", () => {
    const table = makeLockTable()
    table.apply(0, [open("s", 3_600_000)], note)
    const atFirst = heapBytes()
    const log = cycles().map((bytes, index) => ({ index, term: 1, time: index, payload: { _tag: "Command", bytes } }))
    const withLog = heapBytes()
    const events = new EventLog(count, 0)
    for (const { index, payload } of log) {
      const { commands } = Codec.batch.decode(payload.bytes)
      table.apply(index, commands, note)
      events.add(index, table.takeEvents().slice(0, 1))
    }
    const withAll = heapBytes()
    const [entry, rest] = [(withLog - atFirst) / count, (withAll - withLog) / count]
    assert.isTrue(entry > entryBytes / 2 && entry <= entryBytes, `${entry} for an entry`)
    assert.isTrue(rest > (eventBytes + holdBytes) / 2 && rest <= eventBytes + holdBytes, `${rest} for event and hold`)
    // Keeps all three alive until the measurements are done.
    assert.deepStrictEqual([log.length, events.end.index, table.time], [count, count, count - 1])
  })

  it("the heap budget for locks is between a tenth and a half of the heap", () => {
    const kept = {
      eventsKept: 10_000,
      historyKept: 10_000,
      snapshots: { entries: 100_000, retainedEntries: 10_000, bytesMin: 1 }
    }
    const shares = [45, 400, 600, 16_000].map((megabytes) =>
      budgetFor(megabytes * 2 ** 20, kept) / (megabytes * 2 ** 20)
    )
    assert.deepStrictEqual(shares.map((share) => share.toFixed(2)), ["0.10", "0.37", "0.41", "0.50"])
  })
})
