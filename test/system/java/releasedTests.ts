/**
 * Compiles each release's own tests of public behavior against the current Java packages, and runs them. They detect
 * changes of behavior and of overload resolution, which the list of signatures cannot.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import { rmSync } from "node:fs"
import { join } from "node:path"
import { maven } from "../../../scripts/packages/maven.ts"
import { root } from "../../../scripts/packages/tools.ts"
import { runIn } from "../../support/Process.ts"
import { released } from "../../support/Release.ts"
import { needsNewerJava, reportSkips, takeSkips } from "./surefire.ts"

const modules = ["client", "spring-boot-starter"]

/** Expects the message of a loss to end with its reason. The message now states the diagnosis. */
const lossMessage = "HoldfastClientTest#lossInterruptsTheWorkDespiteBlockedListenersAndClearsTheInterrupt"

/** The tests that expect a wrong result or an earlier wording. */
const outdated: Readonly<Record<string, ReadonlyArray<string>>> = {
  "0.3.0": [lossMessage],
  // Releasing the lock of a thread that had ended allowed two holders. The current tests cover the opt-in property.
  "0.4.0": ["HoldfastLockRegistryTest#lockIsReleasedOnlyIfItsThreadHasEndedWithoutCallingGrant", lossMessage]
}

/** Replaces the tests of a project from `copyJavaSources` that was built. */
export const assertReleasedTestsPass = Effect.fnUntraced(function*(project: string) {
  const releases = yield* Effect.filter(
    Object.values(released),
    ({ commit }) => Effect.map(runIn(root)("git", "ls-tree", commit, "clients/java"), (entry) => entry !== "")
  )
  assert.ok(releases.length > 0, "no release has Java packages")
  for (const { commit, version } of releases) {
    const tests = modules.map((module) => `${module}/src/test`)
    for (const path of [...tests, ...modules.map((module) => `${module}/target/test-classes`)]) {
      rmSync(join(project, path), { recursive: true, force: true })
    }
    const archive = join(project, "tests.tar")
    yield* runIn(root)("git", "archive", "--output", archive, `${commit}:clients/java`, ...tests)
    yield* runIn(project)("tar", "--extract", "--exclude", "internal", "--file", archive)
    const selection = ["*Test", ...(outdated[version] ?? []).map((test) => `!${test}`)]
    yield* maven(project, "-DfailIfNoTests", "-Dmaven.main.skip", `-Dtest=${selection.join()}`, "test")
    // The current versions of the tests of virtual threads run on a newer Java.
    reportSkips(takeSkips(project).filter((skip) => !needsNewerJava(skip)))
  }
})
