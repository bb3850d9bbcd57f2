/**
 * `holdfast run --at-least`: the lock of a job stays taken after it, so that a job of several hosts runs once.
 * Everybody sees what such a lock is, and the exit code is that of the command.
 */
import { assert, describe, it, layer } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { run, runToEnd } from "../../e2e/harness/Holdfast.ts"
import { request } from "../../e2e/harness/Http.ts"
import { until } from "../../e2e/harness/Until.ts"
import { directory } from "../support/Directory.ts"
import * as RealNode from "../support/RealNode.ts"

/** For processes that share a busy machine. */
const slow = 90_000

const job = (node: RealNode.RealNode["Service"], name: string, command: ReadonlyArray<string>, atLeast = "1h") =>
  runToEnd(["run", `--nodes=${node.rpc}`, name, `--at-least=${atLeast}`, "--wait=0", "--label=web1", "--", ...command])

const holdersOf = (node: RealNode.RealNode["Service"], name: string) =>
  Effect.map(request("GET", `http://${node.http}/v1/locks/${name}`), ({ body }) => body["holders"])

layer(RealNode.layer, { excludeTestServices: true, timeout: 60_000 })("A job with --at-least", (it) => {
  it.effect(
    "runs once, also when it is done before the last host begins, and everybody sees why",
    () =>
      Effect.gen(function*() {
        const node = yield* RealNode.RealNode
        const look = (command: string) =>
          Effect.map(runToEnd([command, `--nodes=${node.rpc}`, "nightly"]), (said) => said.stdout)
        const first = yield* job(node, "nightly", ["echo", "done"])
        assert.deepInclude(first, { code: 0, stdout: "done\n", stderr: "" })
        const late = yield* job(node, "nightly", ["echo", "done"])
        assert.deepInclude(late, { code: 75, stdout: "" })
        assert.match(
          late.stderr,
          /^holdfast: "nightly" is kept for another [\dhms ]+, after the work of web1 \(token \d+\)\n$/
        )
        assert.match(yield* look("locks"), /web1 .* [\dhms]+, kept /)
        assert.match(yield* look("explain"), /\n\nKept until \S+ \S+: the work of token \d+ has ended\.\n$/)
        assert.strictEqual(
          yield* look("free"),
          `"nightly" is taken back. Its work had ended, and nobody relies on it.\n`
        )
        assert.deepStrictEqual(yield* holdersOf(node, "nightly"), [])
      }),
    slow
  )

  it.effect("has its own exit code, and says how it runs again if its lock is kept", () =>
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
    }), slow)
})

describe("A job with --at-least whose cluster goes away before it ends", () => {
  it.live("has its own exit code all the same, because it was done under the lock", () =>
    Effect.gen(function*() {
      const scope = yield* Scope.make()
      const node = yield* Scope.provide(RealNode.start(yield* directory), scope)
      const end = join(yield* directory, "end")
      const command = ["sh", "-c", `echo begun; until [ -e "$0" ]; do sleep 0.05; done; exit 5`, end]
      const runs = yield* run(["run", `--nodes=${node.rpc}`, "--ttl=5s", "--at-least=1h", "lock", "--", ...command])
      yield* until("the job runs", Effect.sync(() => runs.stdout().includes("begun") ? true : null))
      yield* Scope.close(scope, Exit.void)
      writeFileSync(end, "")
      assert.strictEqual((yield* runs.ended).code, 5)
      assert.match(runs.stderr(), /^holdfast: the work under "lock" has finished, but .* may be released early$/m)
    }), slow)
})
