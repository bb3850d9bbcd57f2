/** Reports the tests that Maven has skipped to CI, which would otherwise count them as passed. */
import assert from "node:assert/strict"
import { globSync, readFileSync, rmSync } from "node:fs"
import { join } from "node:path"
import { canRunPart } from "../../support/Prerequisite.ts"

interface Skip {
  /** `Class#method`, as in Surefire's `-Dtest`. */
  readonly test: string
  readonly reason: string
}

const attributeOf = (element: string, name: string): string | undefined =>
  new RegExp(` ${name}="([^"]*)"`).exec(element)?.[1]

const skipsIn = (report: string): ReadonlyArray<Skip> => {
  const skips = Array.from(report.matchAll(/<testcase [^>]*>\s*<skipped[^>]*>/g), ([element]) => ({
    test: `${attributeOf(element, "classname")}#${attributeOf(element, "name")}`,
    reason: attributeOf(element, "message") ?? "no reason given"
  }))
  assert.equal(skips.length, Number(attributeOf(report, "skipped")), "a Surefire report has an unknown format")
  return skips
}

/** Reports the skips of the project's last test run, and deletes its reports so that no later run inherits them. */
export const reportSkips = (project: string): void => {
  const files = globSync(join(project, "*/target/surefire-reports/TEST-*.xml"))
  assert.ok(files.length > 0, "Maven has run no tests")
  const skips = files.flatMap((file) => skipsIn(readFileSync(file, "utf8")))
  for (const file of files) rmSync(file)
  for (const { reason, test } of skips) canRunPart(test, () => reason)
}
