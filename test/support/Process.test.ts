/** The guarantees of the process harness: timeouts, cleanup, error reports and the search for programs. */
import { assert, it, vi } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { delimiter, dirname, join } from "node:path"
import { keepOnFailure } from "./Logs.ts"
import { find, outputOf, start } from "./Process.ts"
import { tempDir } from "./TempDir.ts"

it.effect.each([
  { what: "exceeds its timeout", command: ["sleep", "600"], timeoutMillis: 1, message: /timed out after 1 ms/ },
  { what: "does not exist", command: ["holdfast-no-such-program"], message: /ENOENT/ },
  { what: "fails", command: ["sh", "-c", "echo out; echo err >&2; exit 3"], message: /exited with 3:\nout\nerr/ }
])(
  "outputOf reports a program that $what",
  ({ command, message, timeoutMillis = 60_000 }) =>
    Effect.map(Effect.flip(outputOf(command, { timeoutMillis })), (error) => assert.match(error.message, message))
)

it.effect("A process has exited when its scope has closed", () =>
  Effect.map(Effect.scoped(start(["sleep", "600"])), ({ pid }) => assert.throws(() => process.kill(pid, 0), /ESRCH/)))

it.effect("find returns the first match on the PATH, as a shell does", () =>
  Effect.gen(function*() {
    const directories = [yield* tempDir, yield* tempDir]
    for (const directory of directories) writeFileSync(join(directory, "program"), "", { mode: 0o755 })
    vi.stubEnv("PATH", directories.join(delimiter))
    const found = find("program")
    vi.unstubAllEnvs()
    assert.strictEqual(found, join(directories[0]!, "program"))
  }))

it.effect("A log is saved only if its scope fails", () =>
  Effect.gen(function*() {
    using printed = vi.spyOn(console, "error").mockImplementation(() => {})
    const keep = keepOnFailure("server", () => "the log")
    yield* Effect.scoped(keep)
    assert.isEmpty(printed.mock.calls)
    yield* Effect.exit(Effect.scoped(Effect.andThen(keep, Effect.die("failure"))))
    const [file] = /\S+\.log/.exec(printed.mock.calls.join())!
    assert.strictEqual(readFileSync(file, "utf8"), "the log")
    rmSync(dirname(file), { recursive: true })
  }))
