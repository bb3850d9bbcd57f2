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

/** The tests that expect an earlier behavior. */
const outdated = [
  // ShedLock's default mode shortened a `lockAtLeastFor` above the cluster's limit, and so repeated the job.
  "HoldfastLockProviderTest#durationsAboveTheClusterLimitsAreLoggedOnceAndTheJobRuns",
  // A `lockAtMostFor` above that limit no longer keeps a job from starting in `reserve` mode.
  "HoldfastLockProviderTest#reservationAboveTheClusterLimitFailsAndFreesTheLock"
]

/** Replaces the tests of a project from `copyJavaSources` that was built. */
export const assertReleasedTestsPass = Effect.fnUntraced(function*(project: string) {
  const tests = modules.map((module) => `${module}/src/test`)
  for (const path of [...tests, ...modules.map((module) => `${module}/target/test-classes`)]) {
    rmSync(join(project, path), { recursive: true, force: true })
  }
  const archive = join(project, "tests.tar")
  yield* runIn(root)("git", "archive", "--output", archive, `${previous.commit}:clients/java`, ...tests)
  yield* runIn(project)("tar", "--extract", "--exclude", "internal", "--file", archive)
  removeTestOfOldConstructor(project)
  const selection = ["*Test", ...outdated.map((test) => `!${test}`)]
  yield* maven(project, "-DfailIfNoTests", "-Dmaven.main.skip", `-Dtest=${selection.join()}`, "test")
  reportSkips(project)
})

/** `HoldfastProperties` is not public API, and the test of its deleted constructor would not compile. */
const removeTestOfOldConstructor = (project: string): void => {
  const file = join(project, "spring-boot-starter/src/test/java/holdfast/spring/HoldfastAutoConfigurationTest.java")
  writeFileSync(file, readFileSync(file, "utf8").replace(/@Test\s+void propertiesConstructorWithoutSpare[^}]*}/, ""))
}
