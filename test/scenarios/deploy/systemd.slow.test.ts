/**
 * The systemd unit: it is valid, sandboxed as tightly as a node allows, and has settings that a node accepts.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { environment } from "../../../src/config/ConfigSource.ts"
import { NodeConfig } from "../../../src/config/NodeConfig.ts"
import { has } from "../../support/Prerequisite.ts"
import { runSync } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"

const root = join(import.meta.dirname, "../../..")
const unit = readFileSync(join(root, "deploy/systemd/holdfast.service"), "utf8")

const analyze = (...args: ReadonlyArray<string>) => {
  const { status, stderr, stdout } = runSync("systemd-analyze", args)
  return { said: `${stdout}${stderr}`.trim(), status }
}

/** Writes the unit to a file. It runs this clone's program, because none is installed. */
const written = (text: string) =>
  Effect.map(tempDir, (path) => {
    const file = join(path, "holdfast.service")
    writeFileSync(file, text.replace("ExecStart=holdfast", `ExecStart=${root}/bin/holdfast.js`))
    return file
  })

describe("The systemd unit", () => {
  it.effect.runIf(has("systemd-analyze"))(
    "the systemd unit passes systemd-analyze verify",
    () =>
      Effect.gen(function*() {
        const wrong = analyze("verify", yield* written(unit.replace("Restart=on-failure", "Restart=sometimes")))
        assert.match(wrong.said, /sometimes/)
        const { said, status } = analyze("verify", yield* written(unit))
        assert.deepStrictEqual([said, status], ["", 0])
      })
  )

  it.effect.runIf(has("systemd-analyze"))(
    "the systemd unit stays within the exposure threshold of systemd-analyze security",
    () =>
      Effect.gen(function*() {
        const { said, status } = analyze("security", "--offline=yes", "--threshold=15", yield* written(unit))
        assert.strictEqual(status, 0, said)
      })
  )

  it.effect("a node accepts the example settings in holdfast.env", () =>
    Effect.gen(function*() {
      const lines = readFileSync(join(root, "deploy/systemd/holdfast.env"), "utf8").split("\n")
      const given = Object.fromEntries(lines.filter((line) => /^\w/.test(line)).map((line) => line.split("=")))
      const { config, warnings } = yield* NodeConfig.load([environment(given)])
      assert.deepStrictEqual<unknown>([config.nodeId, config.host], ["node1", "::"])
      assert.deepStrictEqual(warnings, [])
    }))
})
