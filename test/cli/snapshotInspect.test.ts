/**
 * `holdfast snapshot inspect`: the summary of a backup, and the errors for invalid files.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { createHash } from "node:crypto"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { gzipSync } from "node:zlib"
import { acquire } from "../lock/support/commands.ts"
import { snapshotChunksOf } from "../lock/support/snapshots.ts"
import { Story } from "../lock/support/Story.ts"
import { tempDir } from "../support/TempDir.ts"
import { backupBytes, invalidBackups, writeBackup } from "./support/BackupFile.ts"
import { holdfast } from "./support/running.ts"

const sha256 = createHash("sha256").update(backupBytes()).digest("hex")

describe("holdfast snapshot inspect", () => {
  it.effect("snapshot inspect prints a summary and the members", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "backup")
      writeBackup(file)
      const { code, stderr, stdout } = yield* holdfast("snapshot", "inspect", file)
      assert.deepStrictEqual([code, stderr], [0, ""])
      assert.deepStrictEqual(stdout.split("\n"), [
        `file      ${file}, ${backupBytes().length} B, verified; written by Holdfast 0.0.9`,
        `SHA-256   ${sha256}`,
        "cluster   old",
        "entry     42 of term 7",
        "locks     1, in 2 sessions; the longest TTL is 1m",
        "token     1 is the last one issued",
        "",
        "node   role     Raft",
        "node1  voter    10.0.0.1:9081",
        "node2  learner  10.0.0.2:9081"
      ])
    }))

  it.effect("snapshot inspect writes \"1 session\", not \"1 sessions\"", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "backup")
      const story = new Story({ ann: 15_000 })
      story.at(1_000, acquire("a", "ann"))
      writeFileSync(file, backupBytes(snapshotChunksOf(story.table.snapshot())))
      const { stdout } = yield* holdfast("snapshot", "inspect", file)
      assert.include(stdout.split("\n"), "locks     1, in 1 session; the longest TTL is 15s")
    }))

  it.effect("snapshot inspect prints JSON with --json", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "backup")
      writeBackup(file)
      const { stdout } = yield* holdfast("snapshot", "inspect", "--json", file)
      assert.deepStrictEqual(JSON.parse(stdout), {
        file,
        bytes: backupBytes().length,
        sha256,
        release: "0.0.9",
        clusterId: "old",
        index: 42,
        term: 7,
        members: [
          { nodeId: "node1", raft: "10.0.0.1:9081", voter: true },
          { nodeId: "node2", raft: "10.0.0.2:9081", voter: false }
        ],
        sessions: 2,
        locks: 1,
        lastToken: 1,
        longestTtlMs: 60_000
      })
    }))
})

describe("holdfast snapshot inspect with an invalid file", () => {
  it.effect.each(invalidBackups)(
    "snapshot inspect rejects a file that %s",
    ([, bytes, expected]) =>
      Effect.gen(function*() {
        const file = join(yield* tempDir, "backup")
        writeFileSync(file, bytes())
        const { code, stderr, stdout } = yield* holdfast("snapshot", "inspect", file)
        assert.deepStrictEqual([code, stdout], [1, ""])
        assert.match(stderr, expected)
        assert.include(stderr, file)
        assert.match(stderr, /Use another backup\.$/)
      })
  )

  it.effect("snapshot inspect rejects a compressed file, and names the tool to decompress it", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "backup.gz")
      writeFileSync(file, gzipSync(backupBytes()))
      const { code, stderr } = yield* holdfast("snapshot", "inspect", file)
      assert.deepStrictEqual([code, stderr], [1, `The backup ${file} is compressed: unpack it first with \`gunzip\`.`])
    }))

  it.effect("snapshot inspect rejects a missing file and a directory", () =>
    Effect.gen(function*() {
      const path = yield* tempDir
      const inspect = (name: string) => holdfast("snapshot", "inspect", join(path, name))
      mkdirSync(join(path, "inner"))
      assert.deepStrictEqual(yield* inspect("none"), {
        code: 1,
        stdout: "",
        stderr: `The backup cannot be read: ENOENT: no such file or directory, open '${join(path, "none")}'.`
      })
      assert.deepStrictEqual(yield* inspect("inner"), {
        code: 1,
        stdout: "",
        stderr: "The backup cannot be read: EISDIR: illegal operation on a directory, read."
      })
    }))
})
