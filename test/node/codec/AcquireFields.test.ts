/** Follows each acquire parameter through normalization, the log, a forwarded command and a snapshot. */
import { assert, describe, it } from "@effect/vitest"
import { type AcquireParams, acquireParamsOf, plain } from "../../../src/lock/AcquireParams.ts"
import { formatFor } from "../../../src/lock/LockCommand.ts"
import { makeLockTable } from "../../../src/lock/LockTable.ts"
import type { FormatVersion } from "../../../src/lock/snapshot/Format.ts"
import * as Codec from "../../../src/node/codec/Codec.ts"
import { acquire, open, queue } from "../../lock/support/commands.ts"
import { bytesOf, restored } from "../../lock/support/snapshots.ts"

/** For each field, a value other than the default, and the first snapshot format whose releases read the field. */
const samples: { readonly [Field in keyof AcquireParams]-?: readonly [AcquireParams[Field], FormatVersion] } = {
  mode: ["shared", 2],
  permits: [3, 2],
  lockDelayMs: [700, 2],
  maxHoldMs: [900, 2],
  value: ["leader-1", 2],
  take: [2, 3],
  resize: [true, 3],
  takeBackMs: [5_000, 3],
  runKey: ["2026-03-14", 7],
  holding: [[{ name: "other", token: 1 }], 3]
}

const note = { wallMillis: 0, historyMax: 0 }

describe.each(Object.entries(samples))("the acquire parameter %s", (field, [value, format]) => {
  const params = { ...plain, [field]: value }
  const command = { ...queue("second", "bob"), params }

  it("is kept when it is the only parameter that is set", () => {
    assert.deepStrictEqual(acquireParamsOf({ [field]: value }), params)
  })

  it("requires the format that introduced it", () => {
    assert.strictEqual(formatFor(command), format)
  })

  it("is kept in a log entry and in a forwarded command", () => {
    assert.deepStrictEqual(Codec.batch.decode(Codec.batch.encode({ commands: [command], note })).commands, [command])
    assert.deepStrictEqual(Codec.command.decode(Codec.command.encode(command)), command)
  })

  it("is kept with a waiter in a snapshot", () => {
    // A waiter can take several permits only of a semaphore.
    const permits = field === "take" ? 2 : params.permits
    const table = makeLockTable()
    table.apply(1, [open("ann", 60_000), open("bob", 60_000), acquire("other", "bob", { lock: "other" })], note)
    table.apply(2, [acquire("first", "ann", { permits, take: permits })], note)
    table.apply(3, [{ ...command, params: { ...params, permits } }], note)

    const lines = restored([bytesOf(table)]).digest().split("\n")
    assert.deepStrictEqual(lines, table.digest().split("\n"))
    // The permit limit is stored with the lock.
    const record = lines.findLast((line) =>
      field === "permits" ? line.includes(`"name":"l"`) : line.includes("waiting")
    )
    assert.include(record, `"${field}":${JSON.stringify(value)}`)
  })
})
