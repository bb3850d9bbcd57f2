/**
 * `npm run check -- java`: checks the Java packages. It runs the formatter, the linter and the unit tests, builds the
 * jars of a release, installs them in the local Maven repository, and runs Spring Boot applications on a cluster.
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
import { versionOf } from "./boot.ts"
import * as Comparison from "./comparison.ts"
import { checkKotlin } from "./kotlin.ts"
import { runReleasedTests } from "./releasedTests.ts"
import * as Spring from "./spring.ts"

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

const springApplications = Effect.fnUntraced(function*(project: string) {
  const [billing, boot3, boot4] = yield* Effect.all([
    Application.build,
    Spring.build(versionOf("spring-boot3")),
    Spring.build(versionOf("spring-boot"))
  ])
  const cluster = yield* Cluster.make
  return [
    yield* step("the starter's README and integrations work on Spring Boot 3.5", Spring.check(boot3, cluster)),
    yield* step("the starter's README and integrations work on Spring Boot 4", Spring.check(boot4, cluster)),
    yield* step(
      "three Spring Boot instances run a job once per period, and exclude holdfast run",
      Application.check(billing, cluster, project)
    ),
    yield* step("jobs run as with ShedLock's JDBC provider, except as documented", Comparison.check(boot3))
  ]
})

const checks = Effect.gen(function*() {
  const project = copyJavaSources(yield* tempDir)
  const title = "Spotless, Error Prone, NullAway, the unit tests and Javadoc pass"
  const build = maven(project, "--activate-profiles", "lint,release", "install", ...writeClassPath)
  if (!(yield* step(title, build))) return [false]
  return [
    yield* onNewerJava(project),
    yield* step("the public APIs and the Spring properties are as recorded", checkJavaSurface(project)),
    yield* step("the tests of each release pass with the current packages", runReleasedTests(project)),
    yield* step("a Kotlin program compiles and runs", checkKotlin(project)),
    ...yield* springApplications(project)
  ]
})

process.exitCode = (await Effect.runPromise(Effect.scoped(checks))).every(Boolean) ? 0 : 1
