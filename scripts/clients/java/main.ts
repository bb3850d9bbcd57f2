/**
 * `npm run check -- java`: checks the Java packages. It runs the formatter, the linter and the unit tests, builds the
 * jars of a release, and installs them in the local Maven repository. Without a JDK and Maven, it exits with 77.
 * `npm run check -- clients` runs the conformance suite.
 */
import { Console, Effect } from "effect"
import { tempDir } from "../../../test/e2e/harness/TestCluster.ts"
import { optionsOf } from "../../CommandLine.ts"
import { copyJavaSources, javaWithVirtualThreads, maven, missingJava } from "../maven.ts"
import { step } from "../tools.ts"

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
  if (!(yield* step(title, maven(project, "--activate-profiles", "lint,release", "install")))) return [false]
  return [yield* onNewerJava(project)]
})

process.exitCode = (await Effect.runPromise(Effect.scoped(checks))).every(Boolean) ? 0 : 1
