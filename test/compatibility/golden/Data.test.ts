/**
 * A data directory and a backup written by 3bde2ce open with their holders, waiters and history. To produce `data/`,
 * a node of that release served HTTP requests, took a snapshot, served more requests, and was stopped.
 */
import { assert, describe, expect, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { SecureRandom } from "effect/crypto"
import { readdirSync, readFileSync } from "node:fs"
import { join } from "node:path"
import type { LockQuery, LockQueryResult } from "../../../src/lock/LockQuery.ts"
import * as Backup from "../../../src/node/backup/Backup.ts"
import { LockStore } from "../../../src/node/LockStore.ts"
import * as StartupRecovery from "../../../src/node/snapshots/StartupRecovery.ts"
import { NodeId, StoreId } from "../../../src/raft/Membership.ts"
import * as LogStoreSqlite from "../../../src/storage/log/LogStoreSqlite.ts"
import { LogStore } from "../../../src/storage/LogStore.ts"
import { makeEncoder } from "../../../src/storage/snapshots/SnapshotFile.ts"
import * as SnapshotStoreFile from "../../../src/storage/snapshots/SnapshotStoreFile.ts"
import { snapshotChunksOf } from "../../lock/support/snapshots.ts"
import { copyFiles } from "../../storage/log/Damage.ts"
import { tempDir } from "../../support/TempDir.ts"

const data = new URL("./data", import.meta.url).pathname
const backup = join(data, "snapshots", readdirSync(join(data, "snapshots"))[0]!)

const storeId = StoreId.make("fe8beaad229963cc5fecc9f48266b9bd")
const members = [{ nodeId: NodeId.make("a"), raft: "127.0.0.1:27091", voter: true, storeId }]
const learner = { nodeId: NodeId.make("b"), raft: "127.0.0.1:27092", voter: false, storeId: null }

/** Recovers from a copy of the directory, and replays the log into the lock table. */
const start = Effect.gen(function*() {
  const dataDir = yield* tempDir
  copyFiles(data, dataDir)
  const log = LogStoreSqlite.layer({ dataDir, nodeId: NodeId.make("a") })
  const stores = Layer.provideMerge(SnapshotStoreFile.layer({ dataDir }), log)
  return yield* Effect.gen(function*() {
    const { entries, snapshot } = yield* StartupRecovery.restore
    const table = yield* LockStore
    const replayed = entries.filter(({ index }) => index > snapshot!.index)
    const replies = replayed.flatMap((entry) => table.apply(entry).settled.map(({ reply }) => reply._tag))
    return { recovered: (yield* LogStore).recovered, snapshot: snapshot!, replayed, replies, table }
  }).pipe(Effect.provide([LockStore.layer, stores]), Effect.provide(SecureRandom.layerWebCrypto))
})

/** Rounds durations to minutes, to keep the expected values readable. */
const minutes = (value: unknown): unknown =>
  JSON.parse(JSON.stringify(value), (key, field) => key.endsWith("Ms") ? Math.round(field / 60_000) : field)

const [day, none] = [1440, 0]
const hold = { owner: "", mode: "exclusive", heldMs: none, expiresInMs: day }
const lock = { mode: "exclusive", permits: 1, queueLength: 0, lockDelayLeftMs: none }

const locks = [
  { ...lock, name: "delayed", holders: [], lockDelayLeftMs: 1, lastToken: 9 },
  {
    ...lock,
    name: "everything",
    permits: 3,
    holders: [
      { ...hold, label: "wörker", owner: "thread 1", token: 2, holdEndsInMs: day, value: "10.0.0.1:80" }
    ],
    lastToken: 2
  },
  { ...lock, name: "late", holders: [{ ...hold, label: "", token: 10 }], lastToken: 10 },
  { ...lock, name: "minted", holders: [{ ...hold, label: "script", token: 5 }], lastToken: 5 },
  { ...lock, name: "plain", holders: [{ ...hold, label: "wörker", token: 1 }], queueLength: 1, lastToken: 1 },
  {
    ...lock,
    name: "shared",
    mode: "shared",
    holders: [
      { ...hold, label: "wörker", mode: "shared", token: 3 },
      { ...hold, label: "", owner: "o", mode: "shared", token: 4 }
    ],
    lastToken: 4
  }
]

const session = { ttlMs: day, expiresInMs: day }
const sessions = [
  { ...session, label: "wörker", holds: 3, waits: 0 },
  { ...session, label: "", holds: 2, waits: 1 },
  { ...session, label: "script", holds: 1, waits: 0 }
]

const past = [
  { token: 8, label: "", owner: "", mode: "exclusive", reason: "max-hold" },
  { token: 7, label: "gone", owner: "e", mode: "shared", reason: "session-ended" },
  { token: 6, label: "", owner: "", mode: "exclusive", reason: "released" }
]

describe("The data directory of 3bde2ce", () => {
  it.effect("a released data directory opens with its locks, queue, sessions and history", () =>
    Effect.gen(function*() {
      const { replayed, table } = yield* start
      const query = (fields: object): LockQueryResult => table.answer(fields as LockQuery, replayed.at(-1)!.time)
      const page = { limit: 100, cursor: null }
      // A response may gain fields, so objects are matched by the expected fields. Arrays must match in full.
      expect(minutes(query({ _tag: "Locks", prefix: "", ...page }))).toMatchObject({ locks, cursor: null })
      expect(minutes(query({ _tag: "Sessions", ...page }))).toMatchObject({ sessions, cursor: null })
      const explained = query({ _tag: "Explain", lock: "plain" })
      if (explained._tag !== "Explain") return assert.fail("no explanation")
      const waiter = { label: "", owner: "w", mode: "exclusive", waitedMs: none, waitEndsInMs: 60 }
      expect(minutes(explained.explained.queue)).toMatchObject([{ ...waiter, estimatedWaitMs: none }])
      const response = query({ _tag: "History", lock: "past" })
      if (response._tag !== "History") return assert.fail("no history")
      expect(response.history.past).toMatchObject(past)
      for (const { endedWall, grantedWall, heldMs } of response.history.past) {
        assert.approximately(endedWall - grantedWall, heldMs, 5)
      }
    }))

  it.effect("a released data directory opens with its compacted log, hard state and high-water marks", () =>
    Effect.gen(function*() {
      const { replayed, recovered, replies, snapshot } = yield* start
      const { boots, entries, hardState, peers, start: begin } = recovered
      assert.deepEqual<unknown>(
        { boots, hardState, begin, storeId: recovered.storeId },
        { boots: 2, hardState: { term: 1, votedFor: "a" }, begin: { index: 43, term: 1, time: 25_613 }, storeId }
      )
      assert.deepEqual<unknown>([...peers], [[storeId, { boots: 0, matchIndex: 52 }]])
      assert.strictEqual(entries[0]?.index, 44)
      assert.deepEqual<unknown>([snapshot.index, snapshot.membership.members], [46, members])
      const changes = replayed.flatMap(({ payload }) => payload._tag === "Config" ? [payload.membership.members] : [])
      assert.deepEqual(changes, [[...members, learner]])
      assert.deepStrictEqual(replies, ["Granted", "SessionRenewed", "NotHolder"])
    }))
})

describe("A backup of 3bde2ce", () => {
  it.effect("a released backup decodes, and re-encodes to the same bytes", () =>
    Effect.gen(function*() {
      const { release, snapshot, table } = yield* Backup.read(backup)
      assert.strictEqual(release, "0.1.0")
      assert.deepEqual<unknown>(snapshot.membership.members, members)
      const { block, end, header } = makeEncoder()
      const parts = [
        header({ snapshot, release }),
        ...snapshotChunksOf(table.snapshot()).map((one) => block(one).slice()),
        end()
      ]
      assert.deepEqual(Buffer.concat(parts), readFileSync(backup))
    }))
})
