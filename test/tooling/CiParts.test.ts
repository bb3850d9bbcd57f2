/** The parts of `.ci/run`, and the workflow that runs them. A stub of `steps.sh` prints each step instead. */
import { assert, it } from "@effect/vitest"
import { Effect, Number } from "effect"
import { cpSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { parse } from "yaml"
import { runSync } from "../support/Process.ts"
import { tempDir } from "../support/TempDir.ts"

const root = join(import.meta.dirname, "../..")
const job = parse(readFileSync(join(root, ".github/workflows/test.yml"), "utf8")).jobs.parts
const parts: ReadonlyArray<string> = job.strategy.matrix.part

const dryRun = Effect.fnUntraced(function*(args: ReadonlyArray<string>) {
  const ci = join(yield* tempDir, ".ci")
  cpSync(join(root, ".ci"), ci, { recursive: true })
  writeFileSync(
    join(ci, "steps.sh"),
    `work=.; step() { echo "$*"; }; concurrent_step() { step "$@"; }; summary() { :; }`
  )
  const { status, stdout } = runSync("bash", [join(ci, "run"), ...args])
  return { status, steps: stdout.split("\n").slice(0, -1) }
})

it.effect("the workflow's jobs together run the steps of a run without arguments", () =>
  Effect.gen(function*() {
    const runs = yield* Effect.forEach(parts, (part) => dryRun([part]))
    assert.deepStrictEqual([...new Set(runs.flatMap(({ steps }) => steps))], (yield* dryRun([])).steps)
  }))

it.effect.each(parts)(
  "the timeouts of the part %s leave 15 minutes of the job's limit",
  (part) =>
    Effect.map(dryRun([part]), ({ status, steps }) => {
      assert.strictEqual(status, 0)
      assert.isAtMost(Number.sumAll(steps.map((step) => parseInt(step, 10))), job["timeout-minutes"] - 15)
    })
)

it.effect("an unknown part is rejected before any step runs", () =>
  Effect.map(dryRun(["tests", "unknown"]), (run) => assert.deepStrictEqual(run, { status: 64, steps: [] })))
