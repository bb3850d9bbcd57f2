/**
 * `holdfast snapshot restore` creates a new cluster's data directory from a valid backup, and nothing otherwise.
 */
import { NodeServices } from "@effect/platform-node"
import { afterEach, assert, describe, it, vi } from "@effect/vitest"
import { Context, Effect, Layer, Stream } from "effect"
import { SecureRandom } from "effect/crypto"
import { TestClock } from "effect/testing"
import fs, { existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { join } from "node:path"
import { makeLockTable } from "../../src/lock/LockTable.ts"
import { CurrentHostNames, HostNames } from "../../src/net/HostNames.ts"
import * as Backup from "../../src/node/backup/Backup.ts"
import { restore as restoreBackup } from "../../src/node/backup/Restore.ts"
import { LogIndex, Term } from "../../src/raft/Entry.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import * as IncompleteRestoreMarker from "../../src/storage/log/IncompleteRestoreMarker.ts"
import * as LogStoreSqlite from "../../src/storage/log/LogStoreSqlite.ts"
import { LogStore, type LogStoreError } from "../../src/storage/LogStore.ts"
import * as SnapshotStoreFile from "../../src/storage/snapshots/SnapshotStoreFile.ts"
import { SnapshotStore } from "../../src/storage/SnapshotStore.ts"
import { acquire } from "../lock/support/commands.ts"
import { restored as restoredTable, snapshotChunksOf } from "../lock/support/snapshots.ts"
import { Story } from "../lock/support/Story.ts"
import { tempDir } from "../support/TempDir.ts"
import { backupBytes, invalidBackups, writeBackup } from "./support/BackupFile.ts"
import { holdfast } from "./support/running.ts"

const now = Date.parse("2030-01-01T00:00:00.123Z")
const micros = now * 1000

afterEach(() => {
  vi.restoreAllMocks()
  syncBuiltinESMExports()
})

const makePaths = Effect.map(Effect.andThen(TestClock.setTime(now), tempDir), (path) => {
  const [file, dataDir] = [join(path, "backup"), join(path, "deep", "my data")]
  writeBackup(file)
  return { path, file, dataDir }
})

interface Paths {
  readonly file: string
  readonly dataDir: string
}

const restore = (at: Paths, ...flags: Array<string>) => restoreWith(at, "--longest-ttl=1s", ...flags)

const restoreWith = ({ dataDir, file }: Paths, ...flags: Array<string>) =>
  holdfast("snapshot", "restore", file, "--node-id=a", "--raft=h:9082", `--data-dir=${dataDir}`, ...flags)

/** What a node would load from `dataDir`. */
const open = Effect.fnUntraced(function*(dataDir: string) {
  const nodeId = NodeId.make("a")
  const stores = yield* Layer.build(
    SnapshotStoreFile.layer({ dataDir }).pipe(
      Layer.provideMerge(LogStoreSqlite.layer({ dataDir, nodeId })),
      Layer.provide(SecureRandom.layerWebCrypto)
    )
  )
  const { recovered } = Context.get(stores, LogStore)
  const snapshots = Context.get(stores, SnapshotStore)
  return { recovered, stored: snapshots.latest(), table: restoredTable(yield* Stream.runCollect(snapshots.blocks)) }
}, Effect.scoped)

describe("holdfast snapshot restore", () => {
  it.effect("a restore reports the effect on tokens, sessions and locks, and how to start the node", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      const { code, stderr, stdout } = yield* restore(at)
      assert.deepStrictEqual([code, stderr], [0, ""])
      const [first, ...rest] = stdout.split("\n")
      const pattern = /^(.+) is the data directory of a, the only member of the new cluster [0-9a-f]{32},$/
      assert.strictEqual(pattern.exec(first ?? "")?.[1], at.dataDir)
      assert.deepStrictEqual(rest, [
        `restored from ${at.file} at entry 42, whose age is unknown.`,
        "This is an independent copy, which stops no old node: h:9082 is not the address of a member " +
        "(10.0.0.1:9081, 10.0.0.2:9081).",
        "Sessions ended: 2; locks freed: 1.",
        "Completed run keys kept: 0. Later completions are forgotten, and can run again.",
        `Tokens continue above ${micros}; the last token in the backup is 1.`,
        "No locks are granted until the cluster has run for 1m, the longest known TTL.",
        "Authentication is disabled in the backup. Beyond loopback, clients need a key unless --insecure is set.",
        `Start with --node-id a --host h --data-dir '${at.dataDir}' --peers a@h:9082 --cluster-key-file FILE; ` +
        "start additional nodes on empty data directories."
      ])
    }))

  it.effect("a restore reports the locks that stay held", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      const story = new Story({ ann: Infinity })
      story.at(1_000, acquire("a", "ann"))
      writeFileSync(at.file, backupBytes(snapshotChunksOf(story.table.snapshot())))
      assert.include((yield* restore(at)).stdout, "Locks still held: 1. Each has a minimum hold or no expiry;")
    }))

  it.effect("a restore writes the log and snapshot of a new single-node cluster", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      const { clusterId, ...expected } = JSON.parse((yield* restore(at, "--json")).stdout)
      assert.deepStrictEqual(expected, {
        nodeId: "a",
        dataDir: at.dataDir,
        replaces: null,
        index: 42,
        backupAgeMs: null,
        sessionsEnded: 2,
        locksFreed: 1,
        lastToken: { backup: 1, restored: micros },
        grantsAfterMs: 60_000,
        closed: false
      })
      const { recovered, stored, table } = yield* open(at.dataDir)
      const position = { index: 42, term: 7, time: 1_000 }
      assert.deepEqual<unknown>(recovered.start, position)
      assert.deepEqual<unknown>(recovered.hardState, { term: 7, votedFor: null })
      assert.isEmpty(recovered.entries)
      const member = { nodeId: "a", raft: "h:9082", voter: true, storeId: recovered.storeId }
      assert.deepEqual<unknown>(stored?.snapshot, {
        ...position,
        configIndex: 42,
        membership: { clusterId, members: [member] }
      })
      assert.isFalse(table.hasSessions)
      assert.include(table.digest(), String(micros))
      assert.notStrictEqual(table.digest(), makeLockTable().digest())
    }))

  it.effect("a restore gives each restored cluster a unique ID", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      const ids = yield* Effect.forEach(
        ["x", "y"],
        (name) =>
          Effect.map(
            restore({ ...at, dataDir: join(at.path, name) }, "--json"),
            ({ stdout }) => JSON.parse(stdout).clusterId
          )
      )
      assert.notStrictEqual(ids[0], ids[1])
    }))

  it.effect("a restore honors --grant-now and --tokens-above", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      const above = micros + 7
      const { stdout } = yield* restoreWith(at, "--grant-now", `--tokens-above=${above}`)
      assert.include(stdout, `Tokens continue above ${above}; the last token in the backup is 1.`)
      assert.include(stdout, "That is ahead of the clock, so a later restore needs --tokens-above too.")
      assert.include(stdout, "Locks are granted immediately.")
    }))

  it.effect("--longest-ttl extends the wait for the backup's longest TTL, and never shortens it", () =>
    Effect.gen(function*() {
      for (const [ttl, expected] of [["2m", 120_000], ["1s", 60_000]]) {
        const { stdout } = yield* restoreWith(yield* makePaths, "--json", `--longest-ttl=${ttl}`)
        assert.strictEqual(JSON.parse(stdout).grantsAfterMs, expected)
      }
    }))

  it.effect("a restore accepts an existing directory that contains only lost+found", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      mkdirSync(join(at.dataDir, "lost+found"), { recursive: true })
      assert.strictEqual((yield* restore(at)).code, 0)
    }))
})

describe("The address of a restored node", () => {
  const hostNames = new HostNames((host, done) =>
    host === "node2.internal" ? done(null, ["10.0.0.2"]) : done(new Error("ENOTFOUND"), [])
  )

  it.effect.each(
    [
      ["10.0.0.1:9081", "old"],
      ["node2.internal:9081", "old"],
      ["10.0.0.1:9082", null],
      ["10.0.0.3:9081", null],
      ["gone.internal:9081", null]
    ] as const
  )("a node at %s replaces the cluster %s", ([raft, expected]) =>
    Effect.gen(function*() {
      const { dataDir, file } = yield* makePaths
      const flags = ["--node-id=a", `--raft=${raft}`, `--data-dir=${dataDir}`, "--grant-now", "--json"]
      const { clusterId, replaces } = JSON.parse((yield* holdfast("snapshot", "restore", file, ...flags)).stdout)
      assert.strictEqual(replaces, expected)
      assert.strictEqual(clusterId.endsWith("-replaces-old"), expected !== null)
      assert.strictEqual(existsSync(join(dataDir, "restore-unconfirmed")), expected !== null)
    }).pipe(Effect.provideService(CurrentHostNames, hostNames)))
})

describe("A restore into the directory of a node", () => {
  /** Opens the stores as a node does, until the scope closes. */
  const startNode = (dataDir: string) =>
    SnapshotStoreFile.layer({ dataDir }).pipe(
      Layer.provideMerge(LogStoreSqlite.layer({ dataDir, nodeId: NodeId.make("a") })),
      Layer.provide(SecureRandom.layerWebCrypto),
      Layer.build,
      Effect.map(Context.get(LogStore))
    )
  const hardState = { term: Term.make(1), votedFor: null }

  it.effect("succeeds if the node has stopped, and has never had an entry", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      yield* Effect.scoped(
        Effect.flatMap(startNode(at.dataDir), ({ write }) => write({ hardState, reset: null, entries: [] }))
      )
      assert.deepInclude(yield* restore(at), { code: 0, stderr: "" })
      assert.strictEqual((yield* open(at.dataDir)).recovered.start.index, 42)
    }))

  it.effect.each(["is running", "has an entry", "has a corrupt log", "is rejoining"])(
    "fails without a change if the node %s",
    (state) =>
      Effect.gen(function*() {
        const at = yield* makePaths
        const entry = { index: LogIndex.make(1), term: Term.make(1), time: 0, payload: { _tag: "Noop" } } as const
        const entries = state === "has an entry" ? [entry] : []
        const run = Effect.flatMap(startNode(at.dataDir), ({ write }) => write({ hardState, reset: null, entries }))
        yield* state === "is running" ? run : Effect.scoped(run)
        if (state === "has a corrupt log") writeFileSync(join(at.dataDir, "log.sqlite"), "x".repeat(8192))
        if (state === "is rejoining") mkdirSync(join(at.dataDir, "rejoining"))
        const before = readdirSync(at.dataDir)
        const { code, stderr } = yield* restore(at)
        assert.deepStrictEqual([code, readdirSync(at.dataDir)], [1, before])
        assert.match(stderr, state === "is running" ? /in use/ : /already contains a node's data/)
      })
  )
})

describe("A second restore of a backup", () => {
  it.effect("a second restore starts its tokens above those of the first, without any flag", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      const first = JSON.parse((yield* restore(at, "--json")).stdout).lastToken.restored
      const elsewhere = { ...at, dataDir: join(at.path, "elsewhere") }
      yield* TestClock.adjust("1 second")
      const { stdout } = yield* restore(elsewhere, "--json")
      assert.deepStrictEqual(JSON.parse(stdout).lastToken, { backup: 1, restored: first + 1_000_000 })
    }))
})

describe("An interrupted restore", () => {
  const mark = (dataDir: string) => join(dataDir, "restoring")
  const made = ["LOCK", "created-by", "log.sqlite", "log.watermark", "snapshots"]

  /** Runs in this process. */
  const restoreHere = Effect.fnUntraced(
    function*({ dataDir, file }: Paths, change: Partial<Backup.Backup>) {
      const backup = yield* Backup.read(file)
      const options = { nodeId: NodeId.make("a"), raft: "h:9082", dataDir, tokensAbove: 0, grantNow: false }
      return yield* restoreBackup({ ...backup, ...change }, { ...options, forgetKeys: false })
    },
    Effect.provide([NodeServices.layer, SecureRandom.layerWebCrypto])
  )

  /** Fails when the restore starts to write the snapshot. */
  const interruptedRestore = Effect.fnUntraced(function*(at: Paths) {
    const full = () => {
      throw new Error("the disk is full")
    }
    const { table } = yield* Backup.read(at.file)
    return yield* Effect.exit(restoreHere(at, { table: { ...table, snapshot: full } }))
  })

  /** Restores the backup as if it were taken at a much later entry. */
  const restoreLater = Effect.fnUntraced(function*(at: Paths) {
    const { snapshot } = yield* Backup.read(at.file)
    yield* restoreHere(at, { snapshot: { ...snapshot, index: LogIndex.make(99) } })
  })

  it.effect("a restore syncs its marker file before it writes anything else", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      const seen = new Set<string>()
      const { fsyncSync } = fs
      vi.spyOn(fs, "fsyncSync").mockImplementation((file) => {
        fsyncSync(file)
        if (!existsSync(mark(at.dataDir)) || readdirSync(at.dataDir).length > 1) return
        const { ino } = fs.fstatSync(file)
        for (const path of [at.dataDir, mark(at.dataDir)]) if (fs.statSync(path).ino === ino) seen.add(path)
      })
      syncBuiltinESMExports()
      yield* restoreHere(at, {})
      assert.deepStrictEqual([...seen], [mark(at.dataDir), at.dataDir])
    }))

  it.effect("no node starts on an interrupted restore's directory, and the next restore recreates it", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      assert.strictEqual((yield* interruptedRestore(at))._tag, "Failure")
      assert.includeMembers(readdirSync(at.dataDir), ["restoring", "log.sqlite"])
      const error = yield* Effect.flip(open(at.dataDir))
      assert.strictEqual(error.reason, "unfinished")
      assert.include(error.message, `${at.dataDir} contains an interrupted restore`)
      assert.include(error.message, "Run `holdfast snapshot restore` on it again")
      assert.strictEqual((yield* restore(at)).code, 0)
      assert.deepStrictEqual(readdirSync(at.dataDir).toSorted(), made)
      assert.strictEqual((yield* open(at.dataDir)).recovered.start.index, 42)
    }))

  // The states before the first step and before the last one.
  it.effect.each(["nothing", "everything"])(
    "a restore starts over if an interrupted one had written %s besides the marker file",
    (what) =>
      Effect.gen(function*() {
        const at = yield* makePaths
        if (what === "everything") yield* restoreLater(at)
        mkdirSync(at.dataDir, { recursive: true })
        writeFileSync(mark(at.dataDir), "")
        assert.strictEqual((yield* Effect.flip(open(at.dataDir))).reason, "unfinished")
        const { stdout } = yield* restore(at, "--json")
        const { recovered, stored } = yield* open(at.dataDir)
        assert.deepStrictEqual([recovered.start.index, stored?.snapshot.index], [42, 42])
        assert.strictEqual(stored?.snapshot.membership.clusterId, JSON.parse(stdout).clusterId)
        assert.strictEqual(stored?.snapshot.membership.members[0]?.storeId, recovered.storeId)
        assert.lengthOf(readdirSync(join(at.dataDir, "snapshots")), 1)
        assert.isFalse(existsSync(mark(at.dataDir)))
      })
  )

  it.effect("a restore leaves the directory alone if another process has completed a restore there", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      yield* restore(at)
      assert.match((yield* restore(at)).stderr, / already contains a node's data .* start that node, move the/)
      const error = Effect.try({
        try: () => IncompleteRestoreMarker.clear(at.dataDir),
        catch: (thrown) => thrown as LogStoreError
      })
      assert.strictEqual((yield* Effect.flip(error)).reason, "in-use")
      assert.deepStrictEqual(readdirSync(at.dataDir).toSorted(), made)
    }))
})

describe("A failing restore", () => {
  it.effect("a restore without --longest-ttl or --grant-now creates nothing, and does not name the backup's TTL", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      const { code, stderr } = yield* restoreWith(at)
      assert.deepStrictEqual([code, existsSync(at.dataDir)], [64, false])
      assert.match(stderr, /--grant-now[^]* --longest-ttl TIME$/)
      assert.notMatch(stderr, /\b(1m|60s)\b/)
    }))

  it.effect("a restore creates nothing while the clock is behind the backup", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      const table = makeLockTable()
      table.apply(1, [], { wallMillis: now + 1, historyMax: 0 })
      writeFileSync(at.file, backupBytes(snapshotChunksOf(table.snapshot())))
      const { code, stderr } = yield* restore(at)
      assert.deepStrictEqual([code, existsSync(at.dataDir)], [1, false])
      assert.include(stderr, "correct the clock, or pass --tokens-above")
      yield* TestClock.adjust(1)
      assert.strictEqual((yield* restore(at)).code, 0)
    }))

  it.effect("a restore creates nothing while the clock is years ahead, unless the operator accepts that age", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      const table = makeLockTable()
      table.apply(1, [], { wallMillis: now - 3650 * 86_400_000, historyMax: 0 })
      writeFileSync(at.file, backupBytes(snapshotChunksOf(table.snapshot())))
      assert.deepStrictEqual([(yield* restore(at)).code, existsSync(at.dataDir)], [64, false])
      assert.include((yield* restore(at, "--accept-old-backup")).stdout, "at entry 42, which is 3650d old.")
    }))

  it.effect("a restore leaves a non-empty directory untouched", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      mkdirSync(at.dataDir, { recursive: true })
      writeFileSync(join(at.dataDir, "LOCK"), "")
      const { code, stderr, stdout } = yield* restore(at)
      assert.deepStrictEqual([code, stdout], [1, ""])
      assert.match(stderr, / is not empty: it contains LOCK\. Nothing was modified; choose another directory\.$/)
      assert.deepStrictEqual(readdirSync(at.dataDir), ["LOCK"])
    }))

  it.effect("a restore rejects a file as the data directory", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      const { code, stderr } = yield* restore({ ...at, dataDir: at.file })
      assert.strictEqual(code, 1)
      assert.match(stderr, /backup cannot be used: ENOTDIR: not a directory/)
    }))

  it.effect.each(invalidBackups)(
    "a restore creates no directory for a backup that %s",
    ([, bytes, expected]) =>
      Effect.gen(function*() {
        const at = yield* makePaths
        writeFileSync(at.file, bytes())
        const { code, stderr, stdout } = yield* restore(at)
        assert.deepStrictEqual([code, stdout], [1, ""])
        assert.match(stderr, expected)
        assert.isFalse(existsSync(at.dataDir))
      })
  )

  it.effect("a restore fails if --tokens-above leaves no tokens to issue", () =>
    Effect.gen(function*() {
      const at = yield* makePaths
      const { code, stderr } = yield* restore(at, `--tokens-above=${2 ** 53 - 1}`)
      assert.strictEqual(code, 1)
      assert.include(stderr, "too few tokens between 9007199254740991 and 2^53")
      assert.isFalse(existsSync(at.dataDir))
    }))

  const invalidFlags: ReadonlyArray<readonly [flag: string, expected: RegExp]> = [
    ["--tokens-above=-1", /-1[^]*a whole number below 2\^53/],
    ["--tokens-above=9007199254740992", /9007199254740992[^]*a whole number/],
    ["--tokens-above=many", /many/],
    ["--node-id=a b", /"a b"[^]*1 to 64 letters/],
    ["--raft=h", /"h"[^]*host:port/]
  ]

  it.effect.each(invalidFlags)("a restore with %s is a usage error", ([flag, expected]) =>
    Effect.gen(function*() {
      const at = yield* makePaths
      const flags = ["--node-id=a", "--raft=h:1"].filter((given) => !flag.startsWith(given.slice(0, 6)))
      const { code, stderr } = yield* holdfast(
        "snapshot",
        "restore",
        at.file,
        `--data-dir=${at.dataDir}`,
        ...flags,
        flag
      )
      assert.strictEqual(code, 64)
      assert.match(stderr, expected)
      assert.include(stderr, "see holdfast snapshot restore --help")
      assert.isFalse(existsSync(at.dataDir))
    }))
})
