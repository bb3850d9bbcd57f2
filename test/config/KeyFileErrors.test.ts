/**
 * Tests the advice that a service prints when a key file belongs to another user.
 */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { chmodSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { forbidden } from "../../src/config/KeyFileErrors.ts"
import { has, root } from "../support/Prerequisite.ts"
import { runSync } from "../support/Process.ts"
import { tempDir } from "../support/TempDir.ts"

it("for a systemd dynamic user, the key file error advises creating a permanent user first", () => {
  assert.strictEqual(
    forbidden("/etc/key.pem", 61_234),
    "permission denied for user 61234. As root, run `systemctl stop holdfast`, " +
      "`useradd --system --user-group holdfast` and " +
      "`chown holdfast /etc/key.pem`"
  )
})

it.effect.runIf(has(root))(
  "running the suggested `chown` command lets the service read its key file",
  () =>
    Effect.gen(function*() {
      const folder = yield* tempDir
      chmodSync(folder, 0o755)
      const file = join(folder, "cluster.pem")
      writeFileSync(file, "a key", { mode: 0o600 })
      const module = join(import.meta.dirname, "../../src/config/KeyFileErrors.ts")
      const program = `
      import { readFileSync } from "node:fs"
      import { describeReadError } from ${JSON.stringify(module)}
      process.setgid(12345)
      process.setuid(12345)
      try { console.log(String(readFileSync(${JSON.stringify(file)}))) }
      catch (error) { console.log(describeReadError(${JSON.stringify(file)}, error)) }`
      const read = () => {
        const args = ["--input-type=module", "--eval", program]
        const { stderr, stdout } = runSync(process.execPath, args)
        return `${stdout}${stderr}`.trim()
      }
      const [, command = ""] = /`(.+)`/.exec(read()) ?? []
      assert.strictEqual(command, `chown 12345 ${file}`)
      runSync("sh", ["-c", command])
      assert.strictEqual(read(), "a key")
    })
)
