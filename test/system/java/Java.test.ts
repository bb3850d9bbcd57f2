/**
 * The Java packages. The setup runs the formatter, the linter and the unit tests, builds the jars of a release, and
 * installs them in the local Maven repository, from which the Spring Boot applications get them.
 */
import { assert, describe, layer } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { globSync } from "node:fs"
import { maven, temporaryProject, writeClassPath } from "../../../scripts/packages/maven.ts"
import { javaDirectory, surfaceOf } from "../../../scripts/surface/java.ts"
import { SharedCluster } from "../../scenarios/conformance/Cluster.ts"
import { java } from "../../support/adapters/Toolchains.ts"
import { has } from "../../support/Prerequisite.ts"
import { previousRelease } from "../../support/Release.ts"
import { isShort } from "../Options.ts"
import { assertRecordedIn } from "../RecordedApi.ts"
import { assertJobRunsOnce } from "./application.ts"
import { assertSameAsJdbc } from "./comparison.ts"
import { assertJavaFakeMatches } from "./fake.ts"
import { assertKotlinRuns } from "./kotlin.ts"
import { assertReleasedTestsPass } from "./releasedTests.ts"
import { assertIntegrationsWork, build } from "./spring.ts"
import { reportSkips } from "./surefire.ts"

/** The root of a built copy of the Maven project. */
class Project extends Context.Service<Project, string>()("test/system/java/Project") {}

const install = (project: string) => maven(project, "--activate-profiles", "lint,release", "install", ...writeClassPath)

const withProject = layer(Layer.effect(Project, Effect.tap(temporaryProject, install)), { excludeTestServices: true })

describe.runIf(has(java))("Java", () => {
  withProject("packages", (it) => {
    it.effect("Spotless, Error Prone, NullAway, the unit tests and Javadoc pass", () =>
      Effect.map(Project, (cwd) => {
        assert.lengthOf(globSync("*/target/*-javadoc.jar", { cwd }), 2)
        reportSkips(cwd)
      }))

    it.effect("the public APIs and the Spring properties are as recorded", () =>
      Effect.map(Effect.flatMap(Project, surfaceOf), assertRecordedIn(javaDirectory)))

    it.effect("the fake responds like a real node", () => Effect.flatMap(Project, assertJavaFakeMatches))

    if (!isShort) {
      it.effect("a Kotlin program compiles and runs", () => Effect.flatMap(Project, assertKotlinRuns))

      it.effect("jobs run as with ShedLock's JDBC provider, except as documented", () =>
        Effect.flatMap(build(), assertSameAsJdbc))
    }

    // This test replaces the unit tests of the project.
    it.effect.runIf(has(previousRelease))(
      "the tests of the previous release pass with the current packages",
      () => Effect.flatMap(Project, assertReleasedTestsPass)
    )

    it.layer(SharedCluster.layer)("on a cluster", (it) => {
      it.effect("the starter's README and integrations work", () =>
        Effect.gen(function*() {
          yield* assertIntegrationsWork(yield* build(), yield* SharedCluster.healed)
        }))

      it.effect("three Spring Boot instances run a job once per period, and exclude holdfast run", () =>
        Effect.gen(function*() {
          yield* assertJobRunsOnce(yield* SharedCluster.healed, yield* Project)
        }))
    })
  })
})
