/**
 * `npm run check -- java`: checks the Java packages. It runs the formatter, the linter and the unit tests, builds the
 * jars of a release, installs them in the local Maven repository, and runs a Spring Boot application on a cluster.
 * It also checks the recorded API, the tests of earlier releases, and a Kotlin caller.
 * Without a JDK and Maven, it exits with 77. `npm run check -- clients` runs the conformance suite.
 */
import { Console, Effect } from "effect"
import * as Cluster from "../../../test/conformance/Cluster.ts"
import { tempDir } from "../../../test/support/TestCluster.ts"
import { optionsOf } from "../../CommandLine.ts"
import { checkJavaSurface } from "../../surface/java.ts"
import { copyJavaSources, javaWithVirtualThreads, maven, missingJava, writeClassPath } from "../maven.ts"
import { step } from "../tools.ts"
import * as Application from "./application.ts"
import { checkKotlin } from "./kotlin.ts"
import { runReleasedTests } from "./releasedTests.ts"

optionsOf("npm run check -- java", { options: {} })

const missing = missingJava()
if (missing.length > 0) {
  console.log(`This check needs ${missing.join(" and ")}.`)
  process.exit(77)
}

const onNewerJava = (project: string) => {
  const java = javaWithVirtualThreads()
  return java === undefined
    ? Effect.as(Console.log("skip   the tests with virtual threads need Java 21 or later in /usr/lib/jvm"), true)
    : step(
      `the client's unit tests pass on ${java}`,
      maven(project, "--projects", "client", `-Djvm=${java}`, "surefire:test")
    )
}

const checks = Effect.gen(function*() {
  const project = copyJavaSources(yield* tempDir)
  const title = "Spotless, Error Prone, NullAway, the unit tests and Javadoc pass"
  const build = maven(project, "--activate-profiles", "lint,release", "install", ...writeClassPath)
  if (!(yield* step(title, build))) return [false]
  const application = Effect.gen(function*() {
    const directory = yield* Application.build
    yield* Application.check(directory, yield* Cluster.make, project)
  })
  return [
    yield* onNewerJava(project),
    yield* step("the public APIs and the Spring properties are as recorded", checkJavaSurface(project)),
    yield* step("the tests of each release pass with the current packages", runReleasedTests(project)),
    yield* step("a Kotlin program compiles and runs", checkKotlin(project)),
    yield* step("three Spring Boot instances run a job once per period, and exclude holdfast run", application)
  ]
})

process.exitCode = (await Effect.runPromise(Effect.scoped(checks))).every(Boolean) ? 0 : 1
