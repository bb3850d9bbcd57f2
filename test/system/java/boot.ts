/**
 * Builds and starts Spring Boot applications outside the checkout. Each project consists of the files in the starter's
 * README, and of packages from `src/main/java`.
 */
import { Effect } from "effect"
import assert from "node:assert/strict"
import { cpSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { jvmOptions, maven } from "../../../scripts/packages/maven.ts"
import { root } from "../../../scripts/packages/tools.ts"
import { keepOnFailure } from "../../support/Logs.ts"
import * as Process from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"

export const readme = readFileSync(join(root, "clients/java/spring-boot-starter/README.md"), "utf8")

/** Returns the version of a library that the starter is compiled against. */
export const versionOf = (library: "spring-boot" | "shedlock"): string =>
  new RegExp(`<${library}.version>(.+?)<`).exec(readFileSync(join(root, "clients/java/pom.xml"), "utf8"))![1]!

/** Replaces the README's version of ShedLock with the one that the starter is compiled against. */
export const withTestedShedLock = (pom: string): string =>
  pom.replace(/(?<=shedlock-spring<\/artifactId>\s*<version>)[^<]+/, versionOf("shedlock"))

const dependencyOf = (coordinates: string): string => {
  const tags = ["groupId", "artifactId", "version"]
  const elements = coordinates.split(":").map((value, index) => `<${tags[index]}>${value}</${tags[index]}>`)
  return `<dependency>${elements.join("")}</dependency>`
}

/** Returns the directory of the project. */
export const build = Effect.fnUntraced(function*(
  packages: ReadonlyArray<string>,
  dependencies: ReadonlyArray<string> = []
) {
  const directory = yield* tempDir
  for (const [, path = "", text = ""] of readme.matchAll(/^`(\S+)`:\n\n```\w+\n(.*?)```/gms)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true })
    writeFileSync(join(directory, path), text)
  }
  const pom = readFileSync(join(directory, "pom.xml"), "utf8")
  assert.ok(pom.includes(versionOf("spring-boot")), "the README has another version of Spring Boot")
  writeFileSync(
    join(directory, "pom.xml"),
    withTestedShedLock(pom).replace("</dependencies>", `${dependencies.map(dependencyOf).join("")}$&`)
  )
  for (const sources of packages.map((name) => `src/main/java/${name}`)) {
    cpSync(join(import.meta.dirname, sources), join(directory, sources), { recursive: true })
  }
  yield* maven(directory, "-Dstart-class=reports.Reports", "-Dmaven.test.skip", "package")
  return directory
})

/** Returns the arguments of `java` that run a main class of a project. */
const launchArguments = (mainClass: string): ReadonlyArray<string> => [
  ...jvmOptions,
  `-Dloader.main=${mainClass}`,
  "--class-path=target/reports-1.jar",
  "org.springframework.boot.loader.launch.PropertiesLauncher"
]

export type Jvm = Effect.Success<ReturnType<typeof start>>

/** Runs a main class until the scope closes. */
export const start = Effect.fnUntraced(
  function*(directory: string, mainClass: string, args: ReadonlyArray<string>, variables: NodeJS.ProcessEnv = {}) {
    // Without this property, H2's server listens on all interfaces.
    const command = ["java", "-Dh2.bindAddress=127.0.0.1", ...launchArguments(mainClass), ...args]
    const env = { ...process.env, ...variables }
    const jvm = yield* Process.start(command, { cwd: directory, env, timeoutMillis: Process.defaultTimeoutMillis })
    yield* keepOnFailure(mainClass, () => jvm.stdout() + jvm.stderr())
    return { ...jvm, prints: (pattern: RegExp) => Effect.orDie(Process.untilPrints(jvm, pattern, 180_000)) }
  }
)
