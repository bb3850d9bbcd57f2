/** An open log whose files another program deletes or replaces. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import * as DataDirectory from "../../../src/storage/log/DataDirectory.ts"
import * as FileOwnership from "../../../src/storage/log/FileOwnership.ts"
import { failure } from "../../../src/storage/log/LogErrors.ts"
import { logStart } from "../../../src/storage/log/WritePath.ts"
import { LogStore } from "../../../src/storage/LogStore.ts"
import * as SnapshotStoreFile from "../../../src/storage/snapshots/SnapshotStoreFile.ts"
import { SnapshotStore } from "../../../src/storage/SnapshotStore.ts"
import { snapshotOf } from "../../raft/support/build.ts"
import { tempDir } from "../../support/TempDir.ts"
import { openSqlite } from "./Directory.ts"
import { entriesOf, hardStateOf } from "./Entries.ts"
import { n1 } from "./FilledLog.ts"

const contents = { hardState: hardStateOf(2, n1), entries: entriesOf(1, 3) }

const open = Effect.fnUntraced(function*(dataDir: string) {
  const store = yield* openSqlite(dataDir, n1)
  yield* store.write(contents)
  const loss = Effect.map(store.findLostFile!, (lost) => lost?.message ?? "none")
  return { loss, rewrite: store.write({ ...contents, reset: logStart, isRewrite: true }), store }
})

const newPath = Effect.map(tempDir, (parent) => join(parent, "data"))

const replace = (path: string): void => {
  rmSync(path)
  writeFileSync(path, "foreign")
}

describe("An open log", () => {
  it.live.each(["log.sqlite", "log.sqlite-wal"])(
    "reports a replaced %s, and a rewrite moves it aside",
    (name) =>
      Effect.gen(function*() {
        const dataDir = yield* newPath
        yield* Effect.scoped(Effect.gen(function*() {
          const { loss, rewrite } = yield* open(dataDir)
          replace(join(dataDir, name))
          mkdirSync(join(dataDir, "snapshots"))
          assert.include(yield* loss, `${name} was replaced`)
          yield* rewrite
          assert.strictEqual(yield* loss, "none")
        }))
        assert.deepStrictEqual(readdirSync(join(dataDir, "set-aside-1")), [name, "snapshots"])
        assert.strictEqual(readFileSync(join(dataDir, "set-aside-1", name), "utf8"), "foreign")
        assert.deepStrictEqual((yield* openSqlite(dataDir, n1)).recovered.entries, contents.entries)
      })
  )

  it.live("is rewritten in its emptied directory only after it has retaken the lock", () =>
    Effect.gen(function*() {
      const dataDir = yield* newPath
      const { loss, rewrite } = yield* open(dataDir)
      for (const name of readdirSync(dataDir)) rmSync(join(dataDir, name))
      assert.include(yield* loss, "log.sqlite is missing")
      const { message } = yield* Effect.scoped(Effect.andThen(DataDirectory.acquire(dataDir), Effect.flip(rewrite)))
      assert.include(message, "another process uses the directory")
      assert.deepStrictEqual(readdirSync(dataDir), ["LOCK"])
      yield* rewrite
      assert.strictEqual((yield* Effect.flip(DataDirectory.acquire(dataDir))).reason, "in-use")
    }))

  it.live("neither recreates its directory nor uses a new one, but is rewritten when the original returns", () =>
    Effect.gen(function*() {
      const dataDir = yield* newPath
      const { loss, rewrite } = yield* open(dataDir)
      renameSync(dataDir, `${dataDir}.moved`)
      assert.strictEqual((yield* Effect.flip(rewrite)).reason, "not-rewritten")
      assert.isFalse(existsSync(dataDir))
      mkdirSync(dataDir)
      assert.include((yield* Effect.flip(rewrite)).message, "the directory itself was deleted or replaced")
      assert.isEmpty(readdirSync(dataDir))
      renameSync(`${dataDir}.moved`, dataDir)
      yield* rewrite
      assert.strictEqual(yield* loss, "none")
    }))

  it.live("keeps its snapshots in a repair, even next to an unrelated file whose name starts with `log.`", () =>
    Effect.gen(function*() {
      const dataDir = yield* newPath
      const { rewrite } = yield* open(dataDir)
      mkdirSync(join(dataDir, "snapshots"))
      renameSync(join(dataDir, "log.sqlite"), join(dataDir, "log.sqlite.bak"))
      yield* rewrite
      assert.includeMembers(readdirSync(dataDir), ["log.sqlite", "log.sqlite.bak", "snapshots"])
    }))

  it.live.each([
    { outcome: "switched the file", change: replace, isLost: false },
    { outcome: "met a deletion", change: rmSync, isLost: true }
  ])(
    "is lost after a failed rewrite that has $outcome: $isLost",
    ({ change, isLost }) =>
      Effect.gen(function*() {
        const dataDir = yield* newPath
        yield* open(dataDir)
        const ownership = yield* FileOwnership.track(dataDir, yield* Effect.scope)
        const changed = Effect.sync(() => change(join(dataDir, "log.sqlite")))
        yield* Effect.flip(ownership.rewriting(Effect.andThen(changed, Effect.fail(failure("io", dataDir, "EMFILE")))))
        assert.strictEqual((yield* ownership.findLostFile()) !== null, isLost)
      })
  )

  it.live("keeps the snapshot store from writing next to a foreign log", () =>
    Effect.gen(function*() {
      const dataDir = yield* newPath
      const { rewrite, store } = yield* open(dataDir)
      const layer = Layer.provide(SnapshotStoreFile.layer({ dataDir }), Layer.succeed(LogStore, store))
      const snapshots = yield* Effect.provideContext(SnapshotStore, yield* Layer.build(layer))
      replace(join(dataDir, "log.sqlite"))
      assert.include((yield* Effect.flip(snapshots.write(snapshotOf(1, 1), Stream.empty))).message, "was replaced")
      yield* rewrite
      yield* snapshots.write(snapshotOf(1, 1), Stream.empty)
      assert.lengthOf(readdirSync(join(dataDir, "snapshots")), 1)
    }))
})
