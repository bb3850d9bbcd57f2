/**
 * Tests a follower that fetches a snapshot: lost chunks, disconnects, and later offers, which must not corrupt a
 * fetched snapshot before it is installed.
 */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Queue, Stream } from "effect"
import { TestClock } from "effect/testing"
import { crc32 } from "node:zlib"
import { makeLockTable } from "../../../src/lock/LockTable.ts"
import { dispatch } from "../../../src/node/Dispatcher.ts"
import type { NodeEvent } from "../../../src/node/Inbox.ts"
import { Term } from "../../../src/raft/Entry.ts"
import { NodeId } from "../../../src/raft/Membership.ts"
import type { RaftMessage } from "../../../src/raft/RaftMessage.ts"
import { failure } from "../../../src/storage/snapshots/SnapshotErrors.ts"
import * as SnapshotStoreMemory from "../../../src/storage/snapshots/SnapshotStoreMemory.ts"
import { SnapshotStore, type StoredSnapshot } from "../../../src/storage/SnapshotStore.ts"
import type { PeerMessage } from "../../../src/transport/PeerMessage.ts"
import { acquire, open } from "../../lock/support/commands.ts"
import { snapshotChunksOf } from "../../lock/support/snapshots.ts"
import { node } from "../../raft/support/build.ts"
import { snapshotAt } from "../../storage/snapshots/Snapshots.ts"
import { makeReplica } from "../support/replica.ts"

const leader = NodeId.make("n1")

const openStore = (disk = SnapshotStoreMemory.makeDisk()) =>
  Effect.map(Layer.build(SnapshotStoreMemory.layer(disk)), Context.get(SnapshotStore))

/** Creates a leader's snapshot store that holds a snapshot at `index`. */
const storeWith = Effect.fnUntraced(function*(index: number, table = makeLockTable()) {
  const store = yield* openStore()
  const stored = yield* store.write(
    snapshotAt(index),
    Stream.fromIterable(snapshotChunksOf(table.snapshot()))
  )
  return { store, stored }
})

const received = (message: PeerMessage, peer = leader): NodeEvent => ({
  _tag: "Transport",
  event: { _tag: "Received", peer, messages: [message] }
})

const disconnected: NodeEvent = { _tag: "Transport", event: { _tag: "Disconnected", peer: leader } }

const offerOf = ({ bytes, checksum, snapshot }: StoredSnapshot, by = leader): NodeEvent =>
  received({ _tag: "SnapshotOffer", term: Term.make(1), round: 0, snapshot, bytes, checksum }, by)

const makeFollower = Effect.gen(function*() {
  const disk = SnapshotStoreMemory.makeDisk()
  const { replica, sent: requested } = yield* makeReplica(node({ voters: 3 }), {
    snapshotStore: yield* openStore(disk)
  })
  /** Dispatches inbox events as the main loop does, and returns the messages that would reach the Raft core. */
  const take = Effect.fnUntraced(function*(events: ReadonlyArray<NodeEvent>) {
    const batch = dispatch(replica, events)
    for (const work of batch.snapshotWork) yield* work
    return batch.events.flatMap((event): ReadonlyArray<RaftMessage> => event._tag === "Received" ? [event.message] : [])
  })
  /** Serves chunk requests until there are none left. */
  const fetch = Effect.fnUntraced(function*({ store, stored }: Effect.Success<ReturnType<typeof storeWith>>) {
    for (let isIdle = false; !isIdle;) {
      yield* TestClock.adjust(0)
      const wanted = requested.splice(0).filter((message) => message._tag === "SnapshotWanted")
      isIdle = wanted.length === 0
      for (const { checksum, length, offset } of wanted) {
        const bytes = yield* store.read(stored, offset, length)
        yield* take([received({ _tag: "SnapshotChunk", checksum, offset, crc: crc32(bytes), bytes })])
      }
    }
  })
  const install = ({ snapshot }: StoredSnapshot) => replica.snapshotFetcher.persist(snapshot)
  return { requested, disk, fetch, install, replica, take }
})

describe("A follower that has fetched a snapshot", () => {
  const cases = [
    ["the same snapshot", 10],
    ["a newer snapshot", 20]
  ] as const

  it.effect.each(cases)(
    "a follower installs a fetched snapshot even if %s is offered in the same input batch",
    ([, index]) =>
      Effect.gen(function*() {
        const [first, second] = [yield* storeWith(10), yield* storeWith(index)]
        const { fetch, install, replica, take } = yield* makeFollower
        yield* take([offerOf(first.stored)])
        yield* fetch(first)
        const messages = yield* take([...yield* Queue.takeAll(replica.inbox), offerOf(second.stored)])
        assert.deepStrictEqual(messages.map(({ _tag }) => _tag), ["InstallSnapshot"])
        yield* TestClock.adjust(0)
        yield* install(first.stored)
        assert.deepStrictEqual(replica.snapshotStore.latest(), first.stored)
      }).pipe(Effect.scoped)
  )

  it.effect.each(cases)(
    "a follower installs only the last fetched file if %s is offered before the installation",
    ([, index]) =>
      Effect.gen(function*() {
        const [first, second] = [yield* storeWith(10), yield* storeWith(index)]
        const { fetch, install, replica, take } = yield* makeFollower
        yield* take([offerOf(first.stored)])
        yield* fetch(first)
        yield* take([offerOf(second.stored)])
        yield* fetch(second)
        const messages = yield* take(yield* Queue.takeAll(replica.inbox))
        assert.deepStrictEqual(messages.map((message) => "snapshot" in message && message.snapshot), [
          second.stored.snapshot
        ])
        yield* install(second.stored)
        assert.deepStrictEqual(replica.snapshotStore.latest(), second.stored)
      }).pipe(Effect.scoped)
  )

  it.effect("a follower requests eight chunks at a time, and installs a larger snapshot whole", () =>
    Effect.gen(function*() {
      const table = makeLockTable()
      const locks = Array.from({ length: 21 }, (_, at) => `${at}`)
      table.apply(1, [open("ann", 1_000)])
      table.apply(1, locks.map((lock) => acquire(lock, "ann", { lock, value: lock.padEnd(65_536) })))
      const large = yield* storeWith(10, table)
      assert.isAbove(large.stored.bytes, 5 * 256 * 1024)
      const { fetch, install, replica, requested, take } = yield* makeFollower
      yield* take([offerOf(large.stored)])
      yield* TestClock.adjust(0)
      assert.lengthOf(requested, 8)
      yield* fetch(large)
      yield* take(yield* Queue.takeAll(replica.inbox))
      yield* install(large.stored)
      assert.deepStrictEqual(replica.snapshotStore.latest(), large.stored)
    }).pipe(Effect.scoped))

  it.effect("a follower retries installing a snapshot every 500 ms while its disk is full", () =>
    Effect.gen(function*() {
      const only = yield* storeWith(10)
      const { disk, fetch, install, replica, take } = yield* makeFollower
      yield* take([offerOf(only.stored)])
      yield* fetch(only)
      yield* take(yield* Queue.takeAll(replica.inbox))
      disk.trouble = Effect.fail(failure("full", "memory", "on demand"))
      const installing = yield* Effect.forkChild(install(only.stored), { startImmediately: true })
      yield* TestClock.adjust(4_900)
      disk.trouble = Effect.void
      yield* TestClock.adjust(99)
      assert.isUndefined(installing.pollUnsafe())
      yield* TestClock.adjust(1)
      assert.isDefined(installing.pollUnsafe())
      assert.deepStrictEqual(replica.snapshotStore.latest(), only.stored)
    }).pipe(Effect.scoped))
})

describe("A follower that fetches a snapshot", () => {
  /** A follower that has requested the snapshot's only chunk. */
  const makeFetching = Effect.gen(function*() {
    const only = yield* storeWith(10)
    const follower = yield* makeFollower
    yield* follower.take([offerOf(only.stored)])
    yield* TestClock.adjust(0)
    assert.deepStrictEqual(follower.requested.splice(0).map(({ _tag }) => _tag), ["SnapshotWanted"])
    return { ...follower, only }
  })

  const lost = [
    ["was lost", () => []],
    ["arrived corrupt", ({ bytes, checksum }: StoredSnapshot) => [
      received({ _tag: "SnapshotChunk", checksum, offset: 0, crc: 1, bytes: new Uint8Array(bytes) })
    ]],
    ["belongs to another file", ({ bytes }: StoredSnapshot) => [
      received({
        _tag: "SnapshotChunk",
        checksum: "0".repeat(64),
        offset: 0,
        crc: crc32(new Uint8Array(bytes)),
        bytes: new Uint8Array(bytes)
      })
    ]]
  ] as const

  it.effect.each(lost)(
    "a follower probes for a snapshot chunk after one second if the chunk %s",
    ([, arrived]) =>
      Effect.gen(function*() {
        const { requested, only, take } = yield* makeFetching
        yield* take(arrived(only.stored))
        yield* TestClock.adjust(999)
        const early = requested.splice(0)
        yield* TestClock.adjust(1001)
        assert.isAtLeast(requested.length, 1)
        const again = { _tag: "SnapshotWanted", checksum: only.stored.checksum, offset: 0 } as const
        for (const message of [...early, ...requested]) assert.deepInclude(message, again)
      }).pipe(Effect.scoped)
  )

  it.effect("a follower stops requesting chunks when the leader disconnects", () =>
    Effect.gen(function*() {
      const { requested, take } = yield* makeFetching
      yield* take([disconnected])
      yield* TestClock.adjust(10_000)
      assert.deepStrictEqual(requested, [])
    }).pipe(Effect.scoped))

  it.effect("a follower fetches a new leader's snapshot even if the old leader disconnects at the same time", () =>
    Effect.gen(function*() {
      const { requested, take } = yield* makeFetching
      const { stored } = yield* storeWith(20)
      yield* take([offerOf(stored, NodeId.make("n2")), disconnected])
      yield* TestClock.adjust(1001)
      const { checksum } = stored
      assert.deepStrictEqual(
        requested.map((message) => "checksum" in message && message.checksum),
        [checksum, checksum]
      )
    }).pipe(Effect.scoped))

  it.effect("a follower accepts the same snapshot offer again after its fetch was interrupted", () =>
    Effect.gen(function*() {
      const { requested, only, replica, take } = yield* makeFetching
      yield* replica.env.fibers.interrupt("fetch")
      yield* take([offerOf(only.stored)])
      yield* TestClock.adjust(0)
      assert.deepStrictEqual(requested.map(({ _tag }) => _tag), ["SnapshotWanted"])
    }).pipe(Effect.scoped))

  const useless = [
    ["from an older term", node({ log: [1], term: 2 })],
    ["of entries that it has already committed", node({ log: Array.from({ length: 30 }, () => 1), snapshot: 20 })]
  ] as const

  it.effect.each(useless)("a follower ignores a snapshot offer %s", ([, state]) =>
    Effect.gen(function*() {
      const only = yield* storeWith(10)
      const { requested, replica, take } = yield* makeFollower
      replica.state = state
      yield* take([offerOf(only.stored)])
      yield* TestClock.adjust(10_000)
      assert.deepStrictEqual(requested, [])
    }).pipe(Effect.scoped))
})

describe("A follower that fetches a repair", () => {
  it.effect("a repair is completed neither by a leader's snapshot that replaces it, nor by a declined snapshot", () =>
    Effect.gen(function*() {
      const { fetch, install, replica: { inbox, snapshotFetcher }, take } = yield* makeFollower
      const [first, ofLeader, last] = [yield* storeWith(10), yield* storeWith(20), yield* storeWith(30)]
      const repairs: Array<string> = []
      const startRepair = ({ stored }: typeof first, name: string) =>
        snapshotFetcher.fetchForRepair(leader, stored, () => repairs.push(name))
      const finish = Effect.fnUntraced(function*(source: typeof first, outcome: "installed" | "declined") {
        yield* fetch(source)
        yield* take(yield* Queue.takeAll(inbox))
        if (outcome === "installed") yield* Effect.map(install(source.stored), () => snapshotFetcher.replaceState())
        snapshotFetcher.release()
      })
      yield* Effect.all([startRepair(first, "replaced"), fetch(first)])
      yield* Effect.all([take([offerOf(ofLeader.stored)]), finish(ofLeader, "installed")])
      yield* Effect.all([startRepair(last, "declined"), finish(last, "declined")])
      yield* Effect.all([startRepair(last, "installed"), finish(last, "installed")])
      assert.deepStrictEqual(repairs, ["installed"])
    }).pipe(Effect.scoped))
})
