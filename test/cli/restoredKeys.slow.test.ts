/**
 * `holdfast snapshot restore` keeps or removes access keys as the operator decides. Authentication stays enabled either
 * way.
 */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Stream } from "effect"
import { SecureRandom } from "effect/crypto"
import { existsSync } from "node:fs"
import { join } from "node:path"
import type { AccessCommand } from "../../src/access/AccessCommand.ts"
import { initialWithAuthentication } from "../../src/access/AccessState.ts"
import { AccessTable } from "../../src/access/AccessTable.ts"
import { actionOf } from "../../src/access/RestoreRecord.ts"
import { restoreLockTable } from "../../src/lock/LockTable.ts"
import { accessIn, partsOf } from "../../src/node/LockStore.ts"
import { NodeId } from "../../src/raft/Membership.ts"
import * as LogStoreSqlite from "../../src/storage/log/LogStoreSqlite.ts"
import * as SnapshotStoreFile from "../../src/storage/snapshots/SnapshotStoreFile.ts"
import { SnapshotStore } from "../../src/storage/SnapshotStore.ts"
import { tempDir } from "../support/TempDir.ts"
import { writeBackup } from "./support/BackupFile.ts"
import * as RealNode from "./support/RealNode.ts"
import { holdfast } from "./support/running.ts"

/** The access state that a node would load from `dataDir`, less the record of the restore. */
const accessOf = Effect.fnUntraced(function*(dataDir: string) {
  const stores = yield* Layer.build(
    SnapshotStoreFile.layer({ dataDir }).pipe(
      Layer.provideMerge(LogStoreSqlite.layer({ dataDir, nodeId: NodeId.make("solo") })),
      Layer.provide(SecureRandom.layerWebCrypto)
    )
  )
  const restoring = restoreLockTable()
  const { blocks } = Context.get(stores, SnapshotStore)
  yield* Stream.runForEach(blocks, (piece) => Effect.sync(() => restoring.add(piece)))
  const { acts, changes, ...state } = accessIn(restoring.parts()).state
  assert.strictEqual(actionOf(acts.at(-1)!), "restore")
  return new AccessTable({ ...state, changes: changes - 1, acts: acts.slice(0, -1) })
}, Effect.scoped)

const origin = { request: "a/b/1", by: "operator", from: "::1" }

/** Writes a backup in which `ann` has a key and `commands` were applied, and returns a function to restore it. */
const backupAfter = Effect.fnUntraced(function*(...commands: ReadonlyArray<AccessCommand>) {
  const path = yield* tempDir
  const access = new AccessTable()
  access.apply({ _tag: "MakeKey", ...origin, account: "ann", may: ["see"], hash: "aa", endsAt: null }, 1)
  for (const command of commands) access.apply(command, 2)
  writeBackup(join(path, "backup"), partsOf(access))
  const restore = Effect.fnUntraced(function*(name: string, ...flags: ReadonlyArray<string>) {
    const dataDir = join(path, name)
    const where = ["--node-id=solo", "--raft=h:9082", "--grant-now", `--data-dir=${dataDir}`]
    const { code, stderr, stdout } = yield* holdfast("snapshot", "restore", join(path, "backup"), ...where, ...flags)
    assert.strictEqual(code, 0, stderr)
    return { dataDir, stdout }
  })
  return { access, path, restore }
})

describe("Restoring a backup with access keys", () => {
  it.live("a restore without a decision about the keys lists them, and creates nothing", () =>
    Effect.gen(function*() {
      const { path } = yield* backupAfter()
      const flags = ["--node-id=solo", "--raft=h:9082", "--grant-now", `--data-dir=${join(path, "data")}`]
      const { code, stderr } = yield* holdfast("snapshot", "restore", join(path, "backup"), ...flags)
      assert.deepStrictEqual([code, existsSync(join(path, "data"))], [64, false])
      assert.match(stderr, /key aa of account ann \(see\)\n.*--keep-keys.*--forget-keys/)
    }))

  it.live("a restore keeps the access keys with --keep-keys, and removes them with --forget-keys", () =>
    Effect.gen(function*() {
      const { access, restore } = yield* backupAfter()
      const restored = (...flags: ReadonlyArray<string>) =>
        Effect.flatMap(restore(`data${flags.join()}`, ...flags), ({ dataDir }) => accessOf(dataDir))
      assert.strictEqual((yield* restored("--keep-keys")).digest(), access.digest())
      assert.strictEqual((yield* restored("--forget-keys")).digest(), new AccessTable().digest())
    }))

  it.live("a restore keeps authentication enabled, with or without --forget-keys", () =>
    Effect.gen(function*() {
      const { access, restore } = yield* backupAfter({ _tag: "Close", ...origin })
      const kept = yield* restore("kept", "--keep-keys")
      assert.strictEqual((yield* accessOf(kept.dataDir)).digest(), access.digest())
      const forgotten = yield* restore("forgotten", "--forget-keys")
      assert.strictEqual(
        (yield* accessOf(forgotten.dataDir)).digest(),
        new AccessTable(initialWithAuthentication).digest()
      )
      for (const { stdout } of [kept, forgotten]) {
        assert.match(stdout, /^Authentication is enabled, as in the backup: /m)
        assert.match(stdout, / --peers solo@h:9082 --cluster-key-file FILE; /)
      }
    }))

  it.live("a restored node that requires authentication needs a cluster key and rejects anonymous calls", () =>
    Effect.gen(function*() {
      const { path, restore } = yield* backupAfter({ _tag: "Close", ...origin })
      const { dataDir } = yield* restore("data", "--forget-keys")
      const keyless = yield* Effect.flip(Effect.scoped(RealNode.start(dataDir)))
      assert.match(keyless.message, /^this cluster requires authentication, but the node has no cluster key/)
      const clusterKeyFile = join(path, "cluster.pem")
      yield* holdfast("cluster-key", "new", clusterKeyFile)
      const { http } = yield* RealNode.start(dataDir, { clusterKeyFile })
      for (const place of ["/v1/locks", "/cluster/members", "/cluster/snapshot"]) {
        const { status } = yield* Effect.promise(() => fetch(`http://${http}${place}`))
        assert.deepStrictEqual([place, status], [place, 401])
      }
    }))
})
