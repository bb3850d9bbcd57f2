/**
 * Compiles the previous release's own tests of public behavior against the current Java packages, and runs them.
 * They detect changes of behavior and of overload resolution, which the list of signatures cannot.
 */
import { Effect } from "effect"
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { maven } from "../../../scripts/packages/maven.ts"
import { root } from "../../../scripts/packages/tools.ts"
import { runIn } from "../../support/Process.ts"
import { previous } from "../../support/Release.ts"
import { reportSkips } from "./surefire.ts"

const modules = ["client", "spring-boot-starter"]

/** Replaces the tests of a project from `copyJavaSources` that was built. */
export const assertReleasedTestsPass = Effect.fnUntraced(function*(project: string) {
  const tests = modules.map((module) => `${module}/src/test`)
  for (const path of [...tests, ...modules.map((module) => `${module}/target/test-classes`)]) {
    rmSync(join(project, path), { recursive: true, force: true })
  }
  const archive = join(project, "tests.tar")
  yield* runIn(root)("git", "archive", "--output", archive, `${previous.commit}:clients/java`, ...tests)
  yield* runIn(project)("tar", "--extract", "--exclude", "internal", "--file", archive)
  removeOutdatedTests(join(project, "spring-boot-starter/src/test/java/holdfast/spring"))
  yield* maven(project, "-DfailIfNoTests", "-Dmaven.main.skip", "test")
  reportSkips(project)
})

/** These tests use classes that were deleted with the support for Spring Boot 3.5, and would not compile. */
const removeOutdatedTests = (directory: string): void => {
  rmSync(join(directory, "HealthReportTest.java"))
  const file = join(directory, "HoldfastLockRegistryTest.java")
  writeFileSync(file, readFileSync(file, "utf8").replace(/^.*HoldfastBoot3LockRegistry.*$/m, ""))
}
