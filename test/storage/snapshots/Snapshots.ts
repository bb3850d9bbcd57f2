/**
 * Snapshots for the tests of the snapshot store, distinguished by their index.
 */
import { Effect, Stream } from "effect"
import { randomBytes } from "node:crypto"
import { LogIndex, Term } from "../../../src/raft/Entry.ts"
import { ClusterId, NodeId, StoreId } from "../../../src/raft/Membership.ts"
import type { Snapshot } from "../../../src/raft/SnapshotMetadata.ts"
import type { SnapshotStore } from "../../../src/storage/SnapshotStore.ts"

export const snapshotAt = (index: number, term = 1): Snapshot => ({
  index: LogIndex.make(index),
  term: Term.make(term),
  time: index * 10,
  configIndex: LogIndex.make(1),
  membership: {
    clusterId: ClusterId.make("cluster"),
    members: [{ nodeId: NodeId.make("n1"), raft: "127.0.0.1:9081", voter: true, storeId: StoreId.make("store") }]
  }
})

/** Blocks whose contents identify their snapshot. */
export const blocksOf = (index: number): ReadonlyArray<Uint8Array> =>
  [1, 2, 3].map((block) => new TextEncoder().encode(`block ${block} of snapshot ${index}`))

export const largeBlocks: ReadonlyArray<Uint8Array> = Array.from({ length: 6 }, () => randomBytes(262_144))

export const writeAt = (store: SnapshotStore["Service"], index: number, blocks = blocksOf(index)) =>
  store.write(snapshotAt(index), Stream.fromIterable(blocks))

export const loaded = (store: SnapshotStore["Service"]) =>
  Effect.map(Stream.runCollect(store.blocks), (blocks) => blocks.map((block) => new Uint8Array(block)))
