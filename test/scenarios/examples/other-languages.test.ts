/**
 * The sample clients in other languages, run as a new user would, on a cluster with authentication disabled. The tests
 * in `test/scenarios/e2e/` cover node failures.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import * as RealNode from "../../cli/support/RealNode.ts"
import { has } from "../../support/Prerequisite.ts"
import { runProgram } from "../../support/Process.ts"

const examples = join(import.meta.dirname, "../../../examples/other-languages")
/** Allows for a busy machine. */
const slow = 60_000

describe.runIf(has("python3", "curl"))("The sample clients", () => {
  layer(RealNode.layer, { excludeTestServices: true, timeout: slow })((it) => {
    const run = Effect.fnUntraced(function*(program: string, ...args: ReadonlyArray<string>) {
      const { http } = yield* RealNode.RealNode
      const { HOLDFAST_CERTIFICATE: _, HOLDFAST_KEY: __, ...spawnOptions } = process.env
      return yield* runProgram(program, args, "", { env: { ...spawnOptions, HOLDFAST_HTTP: `http://${http}` } })
    })

    it.effect("the shell client acquires a lock without a key", () =>
      Effect.gen(function*() {
        const { code, stderr, stdout } = yield* run("/bin/sh", join(examples, "holdfast.sh"), "report")
        assert.match(stdout, /^has the lock, with token \d+\n.*"ttlMs":60000.*"released":true/s, stderr)
        assert.strictEqual(code, 0)
      }), slow)

    it.effect(
      "the Python client acquires a lock without a key, and a forked child cannot release it",
      () =>
        Effect.gen(function*() {
          const once = yield* run("python3", join(examples, "holdfast.py"), "report", "15", "1")
          assert.match(once.stdout, /^has the lock, with token \d+\nis done\n$/, once.stderr)
          const { stderr, stdout } = yield* run("python3", join(import.meta.dirname, "forked.py"), examples)
          assert.deepStrictEqual(stdout.split("\n"), [
            "process PARENT has the lock \"batch\", and only it can check it: this one was forked from it",
            "the parent holds it",
            "free",
            ""
          ], stderr)
        }),
      slow
    )

    it.effect(
      "the shell and Python clients print their usage when run without arguments",
      () =>
        Effect.gen(function*() {
          for (const [program, file] of [["/bin/sh", "holdfast.sh"], ["python3", "holdfast.py"]] as const) {
            const { code, stderr, stdout } = yield* run(program, join(examples, file))
            assert.deepStrictEqual({ code, stdout }, { code: 1, stdout: "" })
            assert.match(stderr, /^usage: .*holdfast\.(sh|py) LOCK/)
          }
        }),
      slow
    )
  })
})
