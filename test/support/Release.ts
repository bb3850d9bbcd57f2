/** The releases that a node can run. The names are relative, so that upgrade tests do not become outdated. */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { missingReleaseReason, released, unpackSource } from "../../scripts/upgrade/release.ts"
import type { Prerequisite } from "./Prerequisite.ts"
import { built, launcher } from "./Program.ts"

export type Release = "current" | "previous"

/** A shallow clone lacks the commits of the releases. */
export const previousRelease: Prerequisite = missingReleaseReason

let previousSource: string | undefined

const unpackPrevious = (): string => {
  // Vitest's workers may not run exit handlers, but the test run removes its build.
  const directory = mkdtempSync(join(built ?? tmpdir(), "holdfast-release-"))
  process.once("exit", () => rmSync(directory, { recursive: true, force: true }))
  return unpackSource(Object.values(released).at(-1)!, directory)
}

/** The file that Node runs as the `holdfast` command of a release. */
export const launcherOf = (release: Release): string =>
  release === "current" ? launcher : join(previousSource ??= unpackPrevious(), "src/cli/main.ts")
