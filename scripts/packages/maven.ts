/**
 * Builds the Java client and its Spring Boot starter with Maven. Each build uses a copy of the sources, so that
 * concurrent checks do not share a `target` directory.
 */
import { Effect } from "effect"
import { spawnSync } from "node:child_process"
import { cpSync, globSync, mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, join } from "node:path"
import { exec, root } from "./tools.ts"

const javaPackage = "clients/java"
/** The conformance adapter and the Spring Boot application. */
export const javaPrograms = "test/system/java"

/** These JVMs are short-lived or mostly idle, so the optimizing compiler and parallel collection only cost time. */
export const jvmOptions = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]

const outputOf = (command: string): string => spawnSync("sh", ["-c", command], { encoding: "utf8" }).stdout

export const missingJava = (): ReadonlyArray<string> => [
  ...Number(/javac (\d+)/.exec(outputOf("javac -version"))?.[1]) >= 25 ? [] : ["JDK 25 or later"],
  ...outputOf("command -v mvn") === "" ? ["Maven"] : []
]

export const maven = (directory: string, ...args: ReadonlyArray<string>) =>
  exec(directory, ["mvn", "--batch-mode", "--no-transfer-progress", ...args], { MAVEN_OPTS: jvmOptions.join(" ") })

const classPathFile = "target/classpath.txt"

/** The Maven arguments that write each module's dependencies for `classPathOf`. */
export const writeClassPath = [
  "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath",
  `-Dmdep.outputFile=${classPathFile}`
]

export const classPathOf = (module: string): string => readFileSync(join(module, classPathFile), "utf8")

/** Copies the Java sources into the directory, and returns the root of the Maven project there. */
export const copyJavaSources = (directory: string): string => {
  const vectors = ["clients/transcripts", "clients/window-transcripts", "clients/partition-vectors"]
  for (const folder of [javaPackage, javaPrograms, ...vectors]) {
    const filter = (path: string) => basename(path) !== "target"
    cpSync(join(root, folder), join(directory, folder), { recursive: true, filter })
  }
  for (const example of globSync("examples/*/*.java", { cwd: root })) {
    cpSync(join(root, example), join(directory, javaPrograms, "src", example))
  }
  return join(directory, javaPackage)
}

/** A project from `copyJavaSources` that is deleted when the scope closes. */
export const temporaryProject = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "holdfast-java-"))),
  (path) => Effect.sync(() => rmSync(path, { recursive: true }))
).pipe(Effect.map(copyJavaSources))

/** Builds the client in a project from `copyJavaSources`, and returns the path of its jar. */
export const buildClientJar = Effect.fnUntraced(function*(project: string) {
  yield* maven(project, "--projects", "client", "-Dmaven.test.skip", "package")
  return globSync(join(project, "client/target/holdfast-client-*.jar"))[0]!
})

/** Returns the files that name the version of the Java packages, and do not name this one. */
export const outdatedJavaFiles = (version: string): ReadonlyArray<string> =>
  globSync([`${javaPackage}/{README.md,*/README.md,pom.xml,*/pom.xml}`, `${javaPrograms}/pom.xml`], { cwd: root })
    .filter((file) => !readFileSync(join(root, file), "utf8").includes(`<version>${version}</version>`))
