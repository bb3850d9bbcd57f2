/** Failed dials on real sockets. They run in another process, which can exhaust its file descriptors. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { fileURLToPath } from "node:url"
import { runProgram } from "../support/Process.ts"

const program = fileURLToPath(new URL("dialFailures.ts", import.meta.url))

it.live("a dial of a client, command or node that fails at any stage returns an error and does not crash", () =>
  Effect.gen(function*() {
    const args = ["-c", "ulimit -n 512 && exec \"$@\"", "sh", process.execPath, program]
    const { code, stderr, stdout } = yield* runProgram("sh", args)
    assert.strictEqual(code, 0, stderr)
    const results: Record<string, string> = JSON.parse(stdout)
    assert.notInclude(Object.values(results), "connected")
    assert.include(results["verified rpc, no descriptor, 1"], "too many open files")
  }))
