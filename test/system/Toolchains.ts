/** Checks and builds the Go and Java programs of a suite. Each function returns the command that runs the program. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { runIn } from "../support/Process.ts"

export const toolchains = ["go", "gofmt", "mvn", "javac"]

/** Builds the Go module in `source`. */
export const buildGo = Effect.fnUntraced(function*(source: string, directory: string) {
  const [run, program] = [runIn(source), join(directory, "go-clients")]
  assert.strictEqual(yield* run("gofmt", "-l", "."), "", "gofmt would change these files")
  yield* run("go", "build", "-o", program, ".")
  yield* run("go", "vet", ".")
  return [program]
})

/** Builds `Clients.java` in `source`, with the libraries of its `pom.xml`. */
export const buildJava = Effect.fnUntraced(function*(source: string, directory: string) {
  const [run, libraries, classes] = [runIn(source), join(directory, "jars"), join(directory, "classes")]
  const copy = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies"
  yield* run("mvn", "--quiet", "--batch-mode", copy, `-DoutputDirectory=${libraries}`)
  yield* run("javac", "-Xlint:all,-classfile,-path", "-Werror", "-cp", `${libraries}/*`, "-d", classes, "Clients.java")
  return ["java", "-XX:TieredStopAtLevel=1", "-cp", `${libraries}/*:${classes}`, "Clients"]
})
