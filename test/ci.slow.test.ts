/** `.ci/steps.sh` decides whether CI passes, so each failure and skip must reach its last line and exit code. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { copyFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { has, succeeds } from "./support/Prerequisite.ts"
import { runProgram } from "./support/Process.ts"
import { tempDir } from "./support/TempDir.ts"

const reports = (line: string) => `echo ${line} >>$TEST_RESULTS_FILE`

describe.runIf(has("bash", succeeds("timeout", "--version"), succeeds("tail", "--version")))("A CI job", () => {
  it.live.each([
    { what: "passes", script: "true", counts: [2, 0, 0] },
    { what: "fails", script: "false", counts: [1, 1, 0] },
    { what: "times out", script: "sleep 600", minutes: 0.001, counts: [1, 1, 0] },
    { what: "fails in the background", script: "sleep 1; false", prefix: "in_background", counts: [1, 1, 0] },
    { what: "cannot run", script: "exit 77", counts: [1, 1, 0] },
    { what: "skips a part", script: "echo skip a part", counts: [2, 1, 0] },
    { what: "skips an allowed test", script: reports("skipped allowed test"), counts: [1, 0, 1] },
    { what: "skips a test that is allowed elsewhere", script: reports("skipped other test"), counts: [1, 1, 0] },
    { what: "fails after its tests passed", script: `${reports("passed test")}; false`, counts: [2, 1, 0] }
  ])(
    "counts a step that $what, and continues",
    ({ counts: [passed, failed, skipped], minutes = 1, prefix = "", script }) =>
      Effect.gen(function*() {
        const cwd = yield* tempDir
        copyFileSync(join(import.meta.dirname, "../.ci/steps.sh"), join(cwd, "steps.sh"))
        writeFileSync(join(cwd, "allowed-skips"), "Linux allowed\nDarwin allowed\nPlan9 other\n")
        const job = `. ./steps.sh; first() { step ${minutes} sh -c '${script}'; }
          ${prefix} first; step 1 true; summary`
        const { code, stdout } = yield* runProgram("bash", ["-c", job], "", { cwd })
        assert.strictEqual(stdout.split("\n").at(-2), `${passed} passed, ${failed} failed, ${skipped} skipped`)
        assert.strictEqual(code, failed)
      })
  )
})
