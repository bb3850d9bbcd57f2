/**
 * The supervisor in a sandbox with an empty /proc, where it must probe the process group with signal 0.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { existsSync } from "node:fs"
import { join } from "node:path"
import { runSync } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"

const main = join(import.meta.dirname, "../support/supervised.main.ts")

const inSandbox = (script: string, ...args: ReadonlyArray<string>) =>
  runSync("unshare", ["--map-root-user", "--mount", "sh", "-c", script, "sh", ...args])

const canTry = inSandbox("mount -t tmpfs none /proc").status === 0

describe.runIf(canTry)("An empty /proc", () => {
  it.live("the supervisor waits for processes that outlive the command even if /proc is empty", () =>
    Effect.gen(function*() {
      const done = join(yield* tempDir, "done")
      const command = `(trap '' TERM; sleep 0.3; touch '${done}') > /dev/null 2>&1 & exit 3`
      const guarded = [process.execPath, main, "60000", "sh", "-c", command]
      const { status, stderr } = inSandbox(`mount -t tmpfs none /proc; exec "$@"`, ...guarded)
      assert.strictEqual(status, 3, stderr)
      assert.isTrue(existsSync(done))
    }))
})
