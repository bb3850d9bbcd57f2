/**
 * The manual's destructive procedures stop at the first failure, also when they are pasted into a shell without `-e`.
 */
import { assert, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { runSync } from "../../support/Process.ts"

const programs = ["helm", "holdfast", "kubectl", "mv", "systemctl"]

const blocks = ["backup.md", "kubernetes.md"].flatMap((page) => {
  const text = readFileSync(join(import.meta.dirname, "../../../docs/operate", page), "utf8")
  return Array.from(text.matchAll(/^```sh\n([^]*?)^```/gm), ([, block]) => block!)
})

/** Runs a block with stubs for all programs, and returns the calls. A call fails if it equals `failing`. */
const run = (block: string, failing = ""): ReadonlyArray<string> => {
  const stubs = programs.map((name) => `${name}() { echo "${name} $*" >&2; [ "${name} $*" != "$FAILING" ]; }`)
  // The exit code of a pipeline is that of its last command.
  const script = ["PATH=/nonexistent", ...stubs, block.replaceAll(/^.*\|\n/gm, "")].join("\n")
  const env = { FAILING: failing }
  return runSync("/bin/sh", ["-c", script], { env }).stderr.trim().split("\n")
}

it("a procedure that restores, moves or deletes data runs no step after a failed one", () => {
  const destructive = blocks.filter((block) => /\b(restore|mv|delete)\b/.test(block))
  assert.isNotEmpty(destructive)
  for (const block of destructive) {
    for (const call of run(block)) assert.strictEqual(run(block, call).at(-1), call, block)
  }
})
