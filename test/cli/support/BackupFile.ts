/**
 * A backup of a two-node cluster at entry 42, in which `ann` (15 s TTL) holds a lock with token 1 and `bob` (60 s TTL)
 * waits for it.
 */
import { writeFileSync } from "node:fs"
import type { Part } from "../../../src/lock/snapshot/Format.ts"
import { LogIndex, Term } from "../../../src/raft/Entry.ts"
import { ClusterId, NodeId, StoreId } from "../../../src/raft/Membership.ts"
import type { Snapshot } from "../../../src/raft/SnapshotMetadata.ts"
import { makeEncoder } from "../../../src/storage/snapshots/SnapshotFile.ts"
import { acquire, queue } from "../../lock/support/commands.ts"
import { snapshotChunksOf } from "../../lock/support/snapshots.ts"
import { Story } from "../../lock/support/Story.ts"

const snapshot: Snapshot = {
  index: LogIndex.make(42),
  term: Term.make(7),
  time: 1_000,
  configIndex: LogIndex.make(3),
  membership: {
    clusterId: ClusterId.make("old"),
    members: [
      { nodeId: NodeId.make("node1"), raft: "10.0.0.1:9081", voter: true, storeId: StoreId.make("disk1") },
      { nodeId: NodeId.make("node2"), raft: "10.0.0.2:9081", voter: false, storeId: StoreId.make("disk2") }
    ]
  }
}

export const backupBytes = (pieces = snapshotChunksOf(tableOf().snapshot())): Buffer => {
  const { block, end, header } = makeEncoder()
  return Buffer.concat([
    header({ snapshot, release: "0.0.9" }),
    ...pieces.map((bytes) => Buffer.from(block(bytes))),
    end()
  ])
}

/** `parts` are the snapshots of other state machines. */
export const writeBackup = (path: string, parts?: ReadonlyArray<Part>): void =>
  writeFileSync(path, backupBytes(snapshotChunksOf(tableOf().snapshot(undefined, parts))))

const tableOf = () => {
  const story = new Story({ ann: 15_000, bob: 60_000 })
  story.at(1_000, acquire("a", "ann"), queue("b", "bob"))
  return story.table
}

const flipped = (at: number): Buffer => {
  const bytes = backupBytes()
  bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at)
  return bytes
}

const newer = (): Buffer => backupBytes([Buffer.from("what a newer release wrote")])

/** Files that every command must reject, with the expected error. */
export const invalidBackups: ReadonlyArray<readonly [what: string, bytes: () => Uint8Array, expected: RegExp]> = [
  ["is empty", () => new Uint8Array(), /is corrupt: it is truncated at byte 0/],
  ["is not a snapshot", () => Buffer.alloc(1000, "Lorem ipsum "), /is corrupt: it is not a Holdfast snapshot/],
  ["has a flipped bit in its header", () => flipped(30), /is corrupt: its header has a wrong checksum/],
  ["has a flipped bit in the middle", () => flipped(backupBytes().length - 60), /is corrupt: the block at byte \d+/],
  ["has a flipped bit at the end", () => flipped(backupBytes().length - 1), /is corrupt: its contents do not match/],
  ["is truncated", () => backupBytes().subarray(0, -10), /is corrupt: it is truncated at byte \d+/],
  ["has trailing bytes", () => Buffer.concat([backupBytes(), Buffer.from("x")]), /is corrupt: it has trailing data/],
  ["has an unknown lock state format", newer, /cannot be used: the snapshot of the lock state cannot be read/]
]
