/**
 * `holdfast snapshot save --data-dir` builds a backup from the files of a stopped node.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { existsSync, readdirSync } from "node:fs"
import { join } from "node:path"
import { plain } from "../../src/lock/AcquireParams.ts"
import { LockName, RequestId, SessionHash } from "../../src/lock/Identifiers.ts"
import type { LockCommand } from "../../src/lock/LockCommand.ts"
import * as Codec from "../../src/node/codec/Codec.ts"
import { type Entry, LogIndex } from "../../src/raft/Entry.ts"
import { ClusterId, NodeId } from "../../src/raft/Membership.ts"
import { edit } from "../storage/log/Damage.ts"
import { openSqlite } from "../storage/log/Directory.ts"
import { commandOf, entryAt, hardStateOf } from "../storage/log/Entries.ts"
import { tempDir } from "../support/TempDir.ts"
import { holdfast } from "./support/running.ts"

const [nodeId, request] = [NodeId.make("a"), RequestId.make("request")]
const [long, short] = [SessionHash.make("long"), SessionHash.make("short")]
const lock = LockName.make("kept")

/** The commands of entries 2 to 4. The last entry ends the session with the longest TTL. */
const batches: ReadonlyArray<ReadonlyArray<LockCommand>> = [
  [{ _tag: "OpenSession", request, session: long, ttlMs: 900_000, label: "" }],
  [
    { _tag: "OpenSession", request, session: short, ttlMs: 5_000, label: "" },
    { _tag: "Acquire", request, session: short, lock, owner: "", params: plain, waitMs: 0 }
  ],
  [{ _tag: "EndSession", request, session: long }]
]

/** A data directory whose high-water mark shows that the entries up to `committed` are committed. */
const stopped = Effect.fnUntraced(
  function*(others: ReadonlyArray<string>, committed: number, log: typeof batches = batches) {
    const path = yield* tempDir
    const dataDir = join(path, "data")
    yield* Effect.scoped(Effect.gen(function*() {
      const { recovered: { storeId }, write } = yield* openSqlite(dataDir, nodeId)
      const members = [{ nodeId, storeId }, ...others.map((id) => ({ nodeId: NodeId.make(id), storeId: null }))]
        .map((member) => ({ ...member, raft: "h:1", voter: true }))
      const membership = { clusterId: ClusterId.make("cluster"), members }
      const entries: ReadonlyArray<Entry> = [
        { ...entryAt(1), payload: { _tag: "Config", membership } },
        ...log.map((commands, at) =>
          commandOf(at + 2, Codec.batch.encode({ commands, note: { wallMillis: 0, historyMax: 10 } }))
        )
      ]
      const peers = new Map([[storeId, { boots: 1, matchIndex: LogIndex.make(committed) }]])
      yield* write({ hardState: hardStateOf(1, nodeId), entries, peers })
    }))
    const file = join(path, "backup")
    const save = (...flags: Array<string>) => holdfast("snapshot", "save", `--data-dir=${dataDir}`, file, ...flags)
    return { dataDir, file, path, save }
  }
)

describe("holdfast snapshot save --data-dir", () => {
  it.live("the backup has every entry, reports the unconfirmed ones, and waits for the TTL of an ended session", () =>
    Effect.gen(function*() {
      const { file, path, save } = yield* stopped(["b", "c"], 2)
      const { code, stderr, stdout } = yield* save("--json")
      assert.strictEqual(code, 0, stderr)
      const commands = { OpenSession: 1, Acquire: 1, EndSession: 1 }
      assert.deepInclude(JSON.parse(stdout), { nodeId, index: 4, unconfirmed: { fromIndex: 3, toIndex: 4, commands } })
      assert.include(stderr, "entries 3 to 4, which may never have been committed (1 OpenSession, 1 Acquire, 1 End")
      const flags = ["--node-id=a", "--raft=h:1", `--data-dir=${join(path, "new")}`, "--longest-ttl=1s", "--json"]
      const restored = yield* holdfast("snapshot", "restore", file, ...flags)
      assert.deepInclude(JSON.parse(restored.stdout), { sessionsEnded: 1, locksFreed: 1, grantsAfterMs: 900_000 })
    }))

  it.live.each(
    [
      ["a minimum hold does not delay", { leaves: true }, 900_000],
      ["a client's validation of a minimum hold does not delay", { seq: 1, seqDone: 1 }, 900_000],
      ["an extended TTL delays", { seq: 2, seqDone: 1 }, 1_800_000]
    ] as const
  )(
    "%s the grants after a restore",
    ([, fields, longestTtlMs]) =>
      Effect.gen(function*() {
        const renewal: LockCommand = { _tag: "RenewSession", request, session: short, ttlMs: 1_800_000, ...fields }
        const { file, save } = yield* stopped([], 0, [...batches, [renewal]])
        yield* save()
        const { stdout } = yield* holdfast("snapshot", "inspect", file, "--json")
        assert.deepInclude(JSON.parse(stdout), { locks: 1, longestTtlMs })
      })
  )

  it.live.each([["the high-water mark covers it", ["b", "c"], 4], ["the node is the only voter", [], 0]] as const)(
    "the last entry is known to be committed if %s",
    ([, others, committed]) =>
      Effect.gen(function*() {
        const { code, stderr } = yield* (yield* stopped(others, committed)).save()
        assert.deepStrictEqual([code, stderr], [0, ""])
      })
  )

  it.live("a corrupt log gives an error that names its directory, and leaves no file", () =>
    Effect.gen(function*() {
      const { dataDir, path, save } = yield* stopped([], 0)
      edit("UPDATE entry SET time = 7 WHERE log_index = 3")(dataDir)
      const { code, stderr } = yield* save()
      assert.strictEqual(code, 1)
      assert.include(stderr, `The log in ${dataDir} is corrupt: entry 3`)
      assert.notInclude(stderr, "--join")

      assert.deepStrictEqual(readdirSync(path), ["data"])
    }))

  it.live("a directory without a log is rejected and not created, and so is --nodes", () =>
    Effect.gen(function*() {
      const path = yield* tempDir
      const args = ["snapshot", "save", `--data-dir=${join(path, "data")}`, join(path, "backup")]
      assert.include((yield* holdfast(...args)).stderr, "it has no log")
      assert.strictEqual((yield* holdfast(...args, "--nodes=127.0.0.1:1")).code, 64)
      assert.isFalse(existsSync(join(path, "data")))
    }))
})
