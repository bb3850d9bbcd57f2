/**
 * `holdfast snapshot save` against a fake node: the file is written completely or not at all, and an existing file is
 * never overwritten.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { SnapshotFailed } from "../../src/api/Problems.ts"
import * as RpcTestServer from "../ports/rpc/RpcTestServer.ts"
import { makeAdminRecorder } from "../server/FakeAdmin.ts"
import { tempDir } from "../support/TempDir.ts"
import { backupBytes } from "./support/BackupFile.ts"
import { holdfast } from "./support/running.ts"

const recorder = makeAdminRecorder()

const save = (file: string, ...flags: ReadonlyArray<string>) =>
  Effect.flatMap(
    RpcTestServer.port,
    (port) => holdfast("snapshot", "save", file, `--nodes=127.0.0.1:${port}`, ...flags)
  )

layer(RpcTestServer.layer({ recorder }), { excludeTestServices: true })("holdfast snapshot save", (it) => {
  it.effect("snapshot save writes the node's snapshot with mode 600", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "backup")
      const bytes = backupBytes()
      recorder.snapshot = { pieces: [bytes.subarray(0, 100), bytes.subarray(100)] }
      const { code, stderr, stdout } = yield* save(file)
      assert.deepStrictEqual(
        [code, stdout],
        [0, `Saved a snapshot of node1 at entry 42 to ${file} (${bytes.length} B).`]
      )
      // The fake node has no leader, so its snapshot may be stale.
      assert.match(stderr, /node1 has no leader; its snapshot may lack/)
      assert.deepEqual(readFileSync(file), bytes)
      assert.strictEqual(statSync(file).mode & 0o777, 0o600)
      assert.deepStrictEqual(readdirSync(join(file, "..")), ["backup"])
    }))

  it.effect("snapshot save prints JSON with --json", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "backup")
      recorder.snapshot = { pieces: [backupBytes()] }
      const { stdout } = yield* save(file, "--json")
      assert.deepStrictEqual(JSON.parse(stdout), { file, nodeId: "node1", index: 42, bytes: backupBytes().length })
    }))

  it.effect("snapshot save never overwrites a file", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "backup")
      writeFileSync(file, "last week's")
      const { code, stderr } = yield* save(file)
      assert.strictEqual(code, 1)
      assert.include(stderr, `${file} already exists; choose another name or move the existing file`)
      assert.strictEqual(readFileSync(file, "utf8"), "last week's")
    }))

  it.effect("snapshot save leaves no file behind if the download fails", () =>
    Effect.gen(function*() {
      const path = yield* tempDir
      const cut = new SnapshotFailed({ detail: "The file is gone." })
      recorder.snapshot = { pieces: [Buffer.from("half")], cut }
      const { code, stderr, stdout } = yield* save(join(path, "backup"))
      assert.deepStrictEqual([code, stdout], [1, ""])
      assert.include(stderr, "The file is gone.")
      assert.deepStrictEqual(readdirSync(path), [])
    }))

  it.effect("snapshot save leaves no file behind if the snapshot is corrupt", () =>
    Effect.gen(function*() {
      const path = yield* tempDir
      recorder.snapshot = { pieces: [backupBytes().subarray(0, -1)] }
      const { code, stderr, stdout } = yield* save(join(path, "backup"))
      assert.deepStrictEqual([code, stdout], [1, ""])
      assert.match(
        stderr,
        /backup\.\w+\.part is corrupt: it is truncated at byte \d+\. Save it again\.$/
      )
      assert.deepStrictEqual(readdirSync(path), [])
    }))

  it.effect("snapshot save reports why the file cannot be written", () =>
    Effect.gen(function*() {
      recorder.snapshot = { pieces: [Buffer.alloc(10)] }
      const file = join(yield* tempDir, "no", "such", "place")
      const { code, stderr } = yield* save(file)
      assert.strictEqual(code, 1)
      assert.match(stderr, /cannot write \S+: ENOENT: no such file or directory/)
      assert.isFalse(existsSync(file))
    }))
})
