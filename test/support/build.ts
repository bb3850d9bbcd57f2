/**
 * Builds the `holdfast` command from `src/` before the first test that starts it, and removes it after the last one.
 * `.ci/run` provides the command instead, so that it is built and compiled only once for all suites.
 */
import { cpSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { writeCommand } from "../../scripts/build/bundles.ts"

const root = join(import.meta.dirname, "../..")

export default async (): Promise<() => void> => {
  if ("HOLDFAST_TEST_PROGRAM" in process.env) return () => {}
  const directory = mkdtempSync(join(tmpdir(), "holdfast-program-"))
  for (const path of ["bin", "package.json"]) cpSync(join(root, path), join(directory, path), { recursive: true })
  await writeCommand(directory)
  process.env["HOLDFAST_TEST_PROGRAM"] = directory
  return () => rmSync(directory, { recursive: true, force: true })
}
