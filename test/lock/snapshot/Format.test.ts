/**
 * The snapshot encoding: format stability, integrity checks, and rejection of impossible states.
 */
import { assert, describe, it } from "@effect/vitest"
import { crc32 } from "../../../src/data/Checksum.ts"
import { currentRelease } from "../../../src/data/Releases.ts"
import { makeLockTable, restoreLockTable } from "../../../src/lock/LockTable.ts"
import { MalformedSnapshot } from "../../../src/lock/snapshot/MalformedSnapshot.ts"
import { acquire, open, queue, release } from "../support/commands.ts"
import { bytesOf, restored, snapshotChunksOf } from "../support/snapshots.ts"
import * as golden from "./goldenVersion2.ts"

const goldenTable = (entries = golden.entries) => {
  const table = makeLockTable()
  for (const [time, note, ...commands] of entries) table.apply(time, commands, note)
  return table
}

const chunksOfLength = (bytes: Uint8Array, length: number): Array<Uint8Array> =>
  Array.from({ length: Math.ceil(bytes.length / length) }, (_, i) => bytes.subarray(i * length, (i + 1) * length))

/** Returns the reason why the given bytes are rejected, or undefined if they are a valid snapshot. */
const faultOf = (...chunks: ReadonlyArray<Uint8Array>): string | undefined => {
  try {
    restored(chunks)
    return undefined
  } catch (error) {
    if (!(error instanceof MalformedSnapshot)) throw error
    return error.message.replace("the snapshot of the lock state cannot be read: ", "")
  }
}

const withByte = (bytes: Uint8Array, at: number, value: number): Buffer => {
  const changed = Buffer.from(bytes)
  changed[at] = value
  return changed
}

describe("Snapshot format 2", () => {
  it("a format 2 snapshot matches the golden bytes exactly", () => {
    assert.strictEqual(bytesOf(goldenTable()).toString("hex"), golden.bytes.toString("hex"))
  })

  it("the snapshot reader reuses its buffer instead of allocating one per chunk", () => {
    const reader = goldenTable().snapshot(1)
    const memories = new Set<ArrayBufferLike>()
    let count = 0
    for (let chunk = reader.next(); chunk !== null; chunk = reader.next()) {
      memories.add(chunk.buffer)
      count++
    }
    assert.isAbove(count, 10)
    assert.strictEqual(memories.size, 1)
  })

  it("the golden snapshot decodes correctly at any chunk size", () => {
    const digest = goldenTable().digest()
    for (const length of [1, 2, 7, 100, golden.bytes.length]) {
      assert.strictEqual(restored(chunksOfLength(golden.bytes, length)).digest(), digest)
    }
  })

  it("the snapshot of an empty table takes 22 bytes", () => {
    const bytes = bytesOf(makeLockTable())
    assert.strictEqual(bytes.length, 22)
    assert.strictEqual(restored([bytes]).digest(), makeLockTable().digest())
  })

  it("a snapshot preserves acquire parameters that were added after release 0.1.0", () => {
    const more = { take: 2, holding: [{ name: "b", token: 7 }] }
    const asking = (request: string, options: Parameters<typeof acquire>[2]) => {
      const command = acquire(request, "ann", { lockDelayMs: 9, waitMs: 99, owner: request, ...options })
      return { ...command, params: { ...command.params, permits: 3, ...more } }
    }
    const table = makeLockTable()
    const delayed = asking("d", { lock: "d", maxHoldMs: 1 })
    table.apply(1, [open("ann", 60_000), delayed, asking("h", { value: "v" }), asking("w", { maxHoldMs: 7 })])
    table.apply(3, [])
    const bytes = bytesOf(table)
    assert.strictEqual(bytes[4], 3)
    assert.strictEqual(restored([bytes]).digest(), table.digest())
    assert.strictEqual(table.digest().split("holding").length, 3)
  })

  it("a snapshot uses format 3 if it includes extra sections, and format 2 otherwise", () => {
    const parts = [{ name: "keys", bytes: Buffer.from("some") }, { name: "none", bytes: new Uint8Array() }]
    const bytes = Buffer.concat(snapshotChunksOf(goldenTable().snapshot(1, parts)))
    assert.deepStrictEqual([bytes[4], golden.bytes[4]], [3, 2])
    for (const length of [1, 7, bytes.length]) {
      const restoring = restoreLockTable()
      for (const chunk of chunksOfLength(bytes, length)) restoring.add(chunk)
      const table = restoring.finish()
      assert.strictEqual(table.digest(), goldenTable().digest())
      assert.deepStrictEqual(restoring.parts().map(({ bytes, name }) => [name, `${Buffer.from(bytes)}`]), [
        ["keys", "some"],
        ["none", ""]
      ])
      // Without the parts, the bytes are those that release 0.1.0 reads.
      assert.strictEqual(bytesOf(table).toString("hex"), golden.bytes.toString("hex"))
    }
  })

  it("a snapshot keeps the old state of more than 64 KiB of records that change before they are read", () => {
    const table = makeLockTable()
    const locks = Array.from({ length: 50 }, (_, at) => `${at}`)
    table.apply(1, [
      open("ann", 1_000),
      ...locks.map((lock) => acquire(lock, "ann", { lock, value: lock.padEnd(4_000) }))
    ])
    const expected = bytesOf(table)
    const reader = table.snapshot()
    table.apply(2_000, [])
    assert.isBelow(bytesOf(table).length, 65_536)
    assert.isTrue(Buffer.concat(snapshotChunksOf(reader)).equals(expected))
  })

  it("a snapshot is split into chunks of at most 256 KiB, even if one record is larger", () => {
    const table = makeLockTable()
    const lock = "\u0416".repeat(512)
    const acquires = Array.from({ length: 2_000 }, (_, seq) => acquire(`a${seq}`, "ann", { lock, mode: "shared", seq }))
    table.apply(1, [open("ann", 60_000), acquire("a", "ann", { lock, owner: "o" }), ...acquires])
    const chunks = snapshotChunksOf(table.snapshot())
    assert.isAbove(chunks.length, 5)
    for (const chunk of chunks) assert.isAtMost(chunk.length, 262_144)
    assert.strictEqual(restored(chunks).digest(), table.digest())
  })
})

describe("A corrupt lock snapshot", () => {
  it("restoring a snapshot rejects an unknown format", () => {
    const newest = currentRelease.lockSnapshot
    assert.match(
      faultOf(withByte(golden.bytes, 4, newest + 1)) ?? "",
      new RegExp(`^snapshot format ${newest + 1} is not supported; this release supports 2, 3, 4, 5.* and ${newest}$`)
    )
    assert.strictEqual(faultOf(Buffer.from("SQLite format 3")), "the header is not that of a lock snapshot")
  })

  it("restoring a snapshot rejects truncation at any offset", () => {
    for (let length = 0; length < golden.bytes.length; length++) {
      assert.strictEqual(faultOf(golden.bytes.subarray(0, length)), "it is truncated")
    }
  })

  it("restoring a snapshot rejects trailing bytes", () => {
    assert.strictEqual(faultOf(golden.bytes, new Uint8Array(1)), "it is truncated")
    const block = golden.bytes.subarray(5)
    assert.strictEqual(faultOf(golden.bytes, block), "checksum mismatch")
  })

  it("restoring a snapshot rejects a flipped bit at any offset", () => {
    for (let at = 0; at < golden.bytes.length; at++) {
      for (let bit = 0; bit < 8; bit++) {
        assert.isDefined(faultOf(withByte(golden.bytes, at, golden.bytes[at]! ^ (1 << bit))), `${at}.${bit}`)
      }
    }
  })

  it("restoring a snapshot rejects a missing, duplicated or reordered block", () => {
    const blocks = snapshotChunksOf(goldenTable().snapshot(1))
    assert.isAbove(blocks.length, 10)
    for (let at = 1; at < blocks.length; at++) {
      const wrong = "checksum mismatch"
      assert.strictEqual(faultOf(...blocks.toSpliced(at, 1)), at === blocks.length - 1 ? "it is truncated" : wrong)
      assert.strictEqual(faultOf(...blocks.toSpliced(at, 0, blocks[at]!)), wrong)
      if (at > 1) assert.strictEqual(faultOf(...blocks.toSpliced(at - 1, 2, blocks[at]!, blocks[at - 1]!)), wrong)
    }
  })

  it("restoring a snapshot rejects every chunk after a malformed one", () => {
    const restoring = restoreLockTable()
    assert.throws(() => restoring.add(withByte(golden.bytes, 20, 0)), "checksum mismatch")
    assert.throws(() => restoring.add(golden.bytes), "an earlier chunk was unreadable")
    assert.throws(() => restoring.finish(), "a chunk was unreadable")
  })

  // Each mutated snapshot has a valid checksum, as if the writer had a bug.
  it("restoring a snapshot rejects an impossible state with a valid checksum, and names the fault", () => {
    const faults = new Set<string | undefined>()
    for (const bytes of [golden.bytes, bytesOf(goldenTable(golden.entries.slice(0, 4))), bytesOf(nearDuplicates())]) {
      for (let at = 9; at < bytes.length - 4; at++) {
        for (const value of [0, 0xff, bytes[at]! ^ 3, bytes[at]! ^ 4]) {
          faults.add(faultOf(sealed(withByte(bytes, at, value)))?.replace(/-?\d\S*/g, "N"))
        }
      }
    }
    for (const fault of impossible) assert.include([...faults], fault)
  })
})

/** Recomputes the checksum of a single-block snapshot. */
const sealed = (bytes: Buffer): Buffer => {
  bytes.writeUInt32BE(crc32(bytes.subarray(0, -4)), bytes.length - 4)
  return bytes
}

/** Two records of each kind, which differ only in the two lowest bits of one character. */
const nearDuplicates = () => {
  const table = makeLockTable()
  const claims = ["a", "b"].map((lock) => acquire(lock, "a", { lock }))
  const owners = ["a", "b"].map((owner) => acquire(owner, "a", { lock: "d", owner, permits: 2 }))
  const past = ["h", "k"].flatMap((lock, at) => [acquire(lock, "a", { lock }), release(lock, "a", 5 + at, { lock })])
  const note = { wallMillis: 1_800_000_000_000, historyMax: 10 }
  table.apply(1, [open("a", 60_000), open("b", 60_000), ...claims, ...owners, ...past], note)
  return table
}

const impossible = [
  "a claim has an unknown phase",
  "a claim refers to an unknown session",
  "a claim refers to an unknown lock",
  "a grant follows a waiter",
  "a past grant has an unknown end reason",
  "empty lock history",
  "a lock-delay has no deadline",
  "an integer of N bytes is too long",
  "truncated record",
  "unknown record kind N",
  "a record is newer than the snapshot",
  "invalid token N",
  "unreadable record extensions",
  "an outcome lacks a valid kind or owner",
  "unexpected data after the end",
  "more grants than the lock allows",
  "N locks have no holder and no waiter",
  "expected N records, found N",
  "invalid count N",
  "expected a release outcome",
  "duplicate claim",
  "duplicate lock history",
  "duplicate lock",
  "duplicate session"
]

describe("The snapshots of a restored and an original table", () => {
  it("both are identical after a retry adds held locks to a waiter of a resized lock", () => {
    const table = makeLockTable()
    table.apply(0, ["ann", "bob", "cy"].map((session) => open(session, 1_000)))
    table.apply(0, [acquire("all", "ann", { permits: 3, take: 3 }), queue("first", "bob", { permits: 3 })])
    table.apply(0, [queue("resize", "cy", { permits: 2, resize: true })])
    const copy = restored([bytesOf(table)])
    for (const each of [table, copy]) {
      each.apply(1, [queue("retry", "bob", { permits: 2, holding: [{ name: "x", token: 1 }] })])
    }
    assert.isTrue(bytesOf(copy).equals(bytesOf(table)))
  })
})

describe("Concurrent snapshots", () => {
  it("each snapshot keeps the state at its start, also after the other has ended", () => {
    const table = goldenTable()
    const [first, ended, second] = [table.snapshot(), table.snapshot(), table.snapshot()]
    ended.end()
    table.apply(table.time + 86_400_000, [])
    assert.isFalse(bytesOf(table).equals(golden.bytes))
    for (const reader of [first, second]) assert.isTrue(Buffer.concat(snapshotChunksOf(reader)).equals(golden.bytes))
  })
})
