/**
 * `holdfast run -E` replaces the exit code of a conflict, and of no other failure.
 */
import { assert, layer } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { tempDir } from "../../support/TempDir.ts"
import { writeBackup } from "../support/BackupFile.ts"
import * as RealNode from "../support/RealNode.ts"
import { holdfast } from "../support/running.ts"

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("holdfast run --conflict-exit-code", (it) => {
  const call = (command: string, ...args: ReadonlyArray<string>) =>
    Effect.flatMap(RealNode.RealNode, ({ rpc }) => holdfast(command, `--nodes=${rpc}`, ...args))
  const run = (...args: ReadonlyArray<string>) => call("run", ...args, "--", "sh", "-c", "exit 75")

  it.effect("-E sets the exit code if the lock is held or the wait times out, even with --quiet", () =>
    Effect.gen(function*() {
      yield* call("acquire", "held", "--ttl=10m")
      const held = yield* run("held", "--wait=0", "-E", "0")
      assert.strictEqual(held.code, 0)
      assert.match(held.stderr, /^"held" is held by /)
      assert.strictEqual((yield* run("held", "--wait=1s", "--conflict-exit-code=255")).code, 255)
      assert.deepInclude(yield* run("held", "--wait=0", "--quiet", "-E", "3"), { code: 3, stderr: "" })
    }))

  it.effect("-E leaves the command's own exit code unchanged", () =>
    Effect.gen(function*() {
      assert.strictEqual((yield* run("free", "-E", "0")).code, 75)
    }))

  it.effect("-E does not apply while a restored cluster grants no locks", () =>
    Effect.gen(function*() {
      const path = yield* tempDir
      const [file, dataDir] = [join(path, "backup"), join(path, "data")]
      writeBackup(file)
      const flags = ["--node-id=solo", "--raft=127.0.0.1:9", `--data-dir=${dataDir}`, "--longest-ttl=1m"]
      yield* holdfast("snapshot", "restore", file, ...flags)
      const { rpc } = yield* RealNode.start(dataDir)
      const { code, stderr } = yield* holdfast("run", `--nodes=${rpc}`, "a", "--wait=0", "-E", "0", "--", "true")
      assert.strictEqual(code, 69, stderr)
      assert.include(stderr, "restored from a backup")
    }))

  it.effect.each(["-1", "256", "1.5"])("-E %s is a usage error", (code) =>
    Effect.gen(function*() {
      assert.strictEqual((yield* run("free", "-E", code)).code, 64)
    }))
})
