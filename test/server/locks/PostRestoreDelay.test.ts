/** What clients and operators see while a restored cluster grants no lock. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"
import { join } from "node:path"
import { RaftNode } from "../../../src/node/RaftNode.ts"
import * as PostRestoreDelay from "../../../src/server/locks/PostRestoreDelay.ts"
import { writeBackup } from "../../cli/support/BackupFile.ts"
import * as RealNode from "../../cli/support/RealNode.ts"
import { holdfast } from "../../cli/support/running.ts"
import { tempDir } from "../../support/TempDir.ts"

/** The longest TTL in the backup is one minute. */
const restoredNode = Effect.gen(function*() {
  const path = yield* tempDir
  const [file, dataDir] = [join(path, "backup"), join(path, "data")]
  writeBackup(file)
  const flags = ["--node-id=solo", "--raft=127.0.0.1:1", `--data-dir=${dataDir}`, "--longest-ttl=1m"]
  yield* holdfast("snapshot", "restore", file, ...flags)
  return yield* RealNode.start(dataDir)
})

describe("The period after a restore", () => {
  it.live("acquires after a restore fail with an explanation, and the CLI exits with 69", () =>
    Effect.gen(function*() {
      const { http, rpc } = yield* restoredNode
      for (const waitMs of [0, 1]) {
        const body = JSON.stringify({ ttlMs: 5_000, waitMs })
        const request = { method: "POST", headers: { "content-type": "application/json" }, body }
        const text = yield* Effect.promise(() =>
          fetch(`http://${http}/v1/locks/a/acquire`, request).then((response) => response.text())
        )
        assert.include(text, "restored from a backup and grants no locks for another")
      }
      const commands = [
        ["run", "--quiet", "--nodes", rpc, "--wait=0", "a", "--", "true"],
        ["acquire", "--ttl=15s", "--nodes", rpc, "--wait=0", "a"]
      ]
      for (const command of commands) {
        const { code, stderr } = yield* holdfast(...command)
        assert.include(stderr, "restored from a backup and grants no locks for another")
        assert.strictEqual(code, 69)
      }
    }))

  it.effect("a restored node logs a warning every ten minutes until it grants locks again", () =>
    Effect.gen(function*() {
      let restoreDelayMillis = 3_600_000
      let warnings = 0
      const node = Layer.succeed(RaftNode, { restoreDelayMillis: () => restoreDelayMillis } as RaftNode["Service"])
      const logger = Logger.layer([Logger.make(() => void (warnings += 1))])
      yield* Layer.build(Layer.provide(PostRestoreDelay.layer, [node, logger]))
      yield* TestClock.adjust("15 minutes")
      assert.strictEqual(warnings, 2)
      restoreDelayMillis = 0
      yield* TestClock.adjust("15 minutes")
      assert.strictEqual(warnings, 2)
    }))
})
