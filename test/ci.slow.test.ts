/** `.ci/steps.sh` decides whether CI passes, so each failure and skip must reach its last line and exit code. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { copyFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { has, succeeds } from "./support/Prerequisite.ts"
import { runProgram } from "./support/Process.ts"
import { tempDir } from "./support/TempDir.ts"

const reports = (line: string) => `echo ${line} >>$TEST_RESULTS_FILE`

const runJob = Effect.fnUntraced(function*(steps: string) {
  const cwd = yield* tempDir
  copyFileSync(join(import.meta.dirname, "../.ci/steps.sh"), join(cwd, "steps.sh"))
  writeFileSync(join(cwd, "allowed-skips"), "Linux allowed\nDarwin allowed\nPlan9 other\n")
  return yield* runProgram("bash", ["-c", `. ./steps.sh; ${steps}; summary`], "", { cwd })
})

const prerequisites = ["bash", "setsid", succeeds("timeout", "--version"), succeeds("tail", "--version")]

describe.runIf(has(...prerequisites))("A CI job", () => {
  it.live.each([
    { what: "passes", script: "true", counts: [2, 0, 0] },
    { what: "fails", script: "false", counts: [1, 1, 0] },
    { what: "times out", script: "sleep 600", minutes: 0.001, counts: [1, 1, 0] },
    { what: "fails concurrently", script: "sleep 1; false", step: "concurrent_step", counts: [1, 1, 0] },
    {
      what: "times out concurrently",
      script: "sleep 600",
      minutes: 0.001,
      step: "concurrent_step",
      counts: [1, 1, 0]
    },
    { what: "cannot run", script: "exit 77", counts: [1, 1, 0] },
    { what: "skips a part", script: "echo skip a part", counts: [2, 1, 0] },
    { what: "skips an allowed test", script: reports("skipped allowed test"), counts: [1, 0, 1] },
    { what: "skips a test that is allowed elsewhere", script: reports("skipped other test"), counts: [1, 1, 0] },
    { what: "fails after its tests passed", script: `${reports("passed test")}; false`, counts: [2, 1, 0] }
  ])(
    "counts a step that $what, and continues",
    ({ counts: [passed, failed, skipped], minutes = 1, script, step = "step" }) =>
      Effect.gen(function*() {
        const { code, stdout } = yield* runJob(`${step} ${minutes} sh -c '${script}'; step 1 true`)
        assert.strictEqual(stdout.split("\n").at(-2), `${passed} passed, ${failed} failed, ${skipped} skipped`)
        assert.strictEqual(code, failed)
      })
  )

  it.live("runs as many concurrent steps as there are CPUs, and does not interleave their output", () =>
    Effect.gen(function*() {
      // The first two steps wait for each other, and the third must find that one of them has ended.
      const meet = (own: string, other: string) =>
        `concurrent_step 1 sh -c 'echo ${own}; touch ${own}; until [ -e ${other} ]; do sleep 0.1; done; sleep 0.5; ` +
        `echo ${own}; touch ended'`
      const steps = ["nproc() { echo 2; }", meet("a", "b"), meet("b", "a"), "concurrent_step 1 test -e ended"]
      const { stdout } = yield* runJob(steps.join("\n"))
      assert.strictEqual(stdout.split("\n").at(-2), "3 passed, 0 failed, 0 skipped")
      for (const output of ["\na\na\n", "\nb\nb\n"]) assert.include(stdout, output)
    }))
})
