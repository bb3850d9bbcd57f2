/**
 * `holdfast run --at-least` keeps the lock after the command exits, so that a job scheduled on several hosts runs once.
 * The other commands show the minimum hold, and the exit code remains the command's.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { run, runToEnd } from "../../support/Holdfast.ts"
import { request } from "../../support/Http.ts"
import { tempDir } from "../../support/TempDir.ts"
import { until } from "../../support/Until.ts"
import * as RealNode from "../support/RealNode.ts"

/** A generous timeout, for processes on a busy machine. */
const slow = 90_000

const job = (node: RealNode.RealNode["Service"], name: string, command: ReadonlyArray<string>, atLeast = "1h") =>
  runToEnd(["run", `--nodes=${node.rpc}`, name, `--at-least=${atLeast}`, "--wait=0", "--label=web1", "--", ...command])

const holdersOf = (node: RealNode.RealNode["Service"], name: string) =>
  Effect.map(request("GET", `http://${node.http}/v1/locks/${name}`), ({ body }) => body["holders"])

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("holdfast run --at-least", (it) => {
  it.effect(
    "without --wait, a second host skips the job, but waits for the permit of a semaphore",
    () =>
      Effect.gen(function*() {
        const { rpc } = yield* RealNode.RealNode
        const host = (...args: ReadonlyArray<string>) =>
          runToEnd(["run", `--nodes=${rpc}`, ...args, "--", "echo", "ran"])
        assert.deepInclude(yield* host("once", "--at-least=1h"), { code: 0, stdout: "ran\n", stderr: "" })
        assert.deepInclude(yield* host("once", "--at-least=1h"), { code: 75, stdout: "" })
        for (const flags of [["waited", "--wait=1m"], ["permits", "--permits=2", "--take=2"]]) {
          assert.deepInclude(yield* host(...flags, "--at-least=4s"), { code: 0, stdout: "ran\n" })
          assert.deepInclude(yield* host(...flags, "--at-least=4s"), { code: 0, stdout: "ran\n" })
        }
      }),
    slow
  )

  it.effect("a hold above the cluster's limit fails before the command starts", () =>
    Effect.gen(function*() {
      const { code, stderr, stdout } = yield* job(yield* RealNode.RealNode, "too-long", ["echo", "ran"], "25h")
      assert.deepStrictEqual([code, stdout], [64, ""])
      assert.match(stderr, /^holdfast: --at-least must be a duration .*1d/)
    }), slow)

  it.effect.each(
    [
      ["SIGTERM", "", 143, 0],
      ["SIGTERM", "trap 'exit 1' TERM;", 1, 0],
      ["SIGUSR1", "", 138, 0],
      ["SIGTERM", "trap 'exit 0' TERM;", 0, 1],
      ["SIGUSR1", "trap 'exit 1' USR1;", 1, 1]
    ] as const
  )(
    "the hold is dropped only if a forwarded signal makes the command fail: %s %s",
    ([signal, trap, code, holders]) =>
      Effect.gen(function*() {
        const node = yield* RealNode.RealNode
        const name = `${signal}-${code}`
        const script = `${trap} echo begun; while :; do sleep 0.05; done`
        const runs = yield* run(["run", `--nodes=${node.rpc}`, "--at-least=1h", name, "--", "sh", "-c", script])
        yield* until("the job runs", Effect.sync(() => runs.stdout().includes("begun") ? true : null))
        yield* runs.kill(signal)
        assert.strictEqual((yield* runs.ended).code, code)
        assert.lengthOf((yield* holdersOf(node, name)) as Array<unknown>, holders)
      }),
    slow
  )

  it.effect(
    "--at-least blocks a second run after the first has finished, until the lock is freed",
    () =>
      Effect.gen(function*() {
        const node = yield* RealNode.RealNode
        const outputOf = (command: string) =>
          Effect.map(runToEnd([command, `--nodes=${node.rpc}`, "nightly"]), (result) => result.stdout)
        const first = yield* job(node, "nightly", ["echo", "done"])
        assert.deepInclude(first, { code: 0, stdout: "done\n", stderr: "" })
        const late = yield* job(node, "nightly", ["echo", "done"])
        assert.deepInclude(late, { code: 75, stdout: "" })
        assert.match(
          late.stderr,
          /^holdfast: "nightly" is kept for another [\dhms ]+, after the work of web1 \(token \d+\)\n$/
        )
        assert.match(yield* outputOf("locks"), /web1 .* [\dhms]+, kept /)
        assert.match(
          yield* outputOf("explain"),
          /\n\nMinimum hold until \S+ \S+: the holder of token \d+ has finished\.\n\nNo losses in the last .*\n$/
        )
        assert.strictEqual(
          yield* outputOf("free"),
          `Force-released "nightly". Its holder had already finished.\n`
        )
        assert.deepStrictEqual(yield* holdersOf(node, "nightly"), [])
      }),
    slow
  )

  it.effect(
    "after a failed command, `run` keeps the lock, returns its exit code and explains retrying",
    () =>
      Effect.gen(function*() {
        const node = yield* RealNode.RealNode
        const failed = yield* job(node, "failing", ["sh", "-c", "exit 3"])
        assert.strictEqual(failed.code, 3)
        assert.match(failed.stderr, /kept until 1h after its grant.*holdfast free "failing"\n$/)
        assert.strictEqual((yield* job(node, "failing", ["true"])).code, 75)
        const long = yield* job(node, "long", ["sh", "-c", "sleep 1.2; exit 3"], "1s")
        assert.deepInclude(long, { code: 3, stderr: "" })
        assert.deepInclude(yield* job(node, "absent", ["no-such-command"]), { code: 127 })
        for (const name of ["long", "absent"]) assert.deepStrictEqual(yield* holdersOf(node, name), [])
      }),
    slow
  )
})

describe("holdfast run --at-least during a cluster outage", () => {
  it.live(
    "`run --at-least` exits with the command's code even if the cluster goes down meanwhile",
    () =>
      Effect.gen(function*() {
        const scope = yield* Scope.make()
        const node = yield* Scope.provide(RealNode.start(yield* tempDir), scope)
        const end = join(yield* tempDir, "end")
        const command = ["sh", "-c", `echo begun; until [ -e "$0" ]; do sleep 0.05; done; exit 5`, end]
        const runs = yield* run(["run", `--nodes=${node.rpc}`, "--ttl=5s", "--at-least=1h", "lock", "--", ...command])
        yield* until("the job runs", Effect.sync(() => runs.stdout().includes("begun") ? true : null))
        yield* Scope.close(scope, Exit.void)
        writeFileSync(end, "")
        assert.strictEqual((yield* runs.ended).code, 5)
        assert.match(runs.stderr(), /^holdfast: the work under "lock" has finished, but .* may be released early$/m)
      }),
    slow
  )
})
