/**
 * Leases and renewal in the Java client. The profile `mutation` of the client's POM lists the classes. PIT cannot run a
 * sample, so it only exports its mutants, and JUnit runs the tests with one mutated class first on the class path.
 */
import { Array, Duration, Effect } from "effect"
import assert from "node:assert/strict"
import { cpSync, globSync, readFileSync } from "node:fs"
import { basename, delimiter, dirname, join } from "node:path"
import { classPathOf, jvmOptions, maven, temporaryProject, writeClassPath } from "../../../scripts/packages/maven.ts"
import * as Toolchains from "../../support/adapters/Toolchains.ts"
import { CommandFailed, outputOf, runProgram } from "../../support/Process.ts"
import { type Area, type Mutant, timeoutMillisFor } from "./Area.ts"
import { equivalents } from "./equivalents/Java.ts"

/** A dry run still measures coverage, which is not needed here, so PIT gets only one small test. */
const exportMutants = [
  "pitest:mutationCoverage",
  "-Dpit.dryRun",
  "-Dfeatures=+EXPORT",
  "-DtargetTests=*.LeaseClockTest"
]

/** These tests run last, because they are slow or use real threads, which a mutant can block until the timeout. */
const slowTests = [
  "LeaseRules",
  "Recovery",
  "StreamConnection",
  "AccessFailures",
  "ThreadScheduler",
  "DefaultLock",
  "HoldfastClient"
]

/** Omits the tests of sockets and TLS, which are slow and check no lease. */
const testClassesOf = (module: string): ReadonlyArray<string> => {
  const rankOf = (file: string) => slowTests.indexOf(basename(file, "Test.java"))
  return globSync("**/*Test.java", { cwd: join(module, "src/test/java"), exclude: ["**/HttpTransportTest.java"] })
    .toSorted((a, b) => rankOf(a) - rankOf(b) || a.localeCompare(b))
    .map((file) => file.replace(".java", "").replaceAll("/", "."))
}

const junitArguments = (module: string, ...overrides: ReadonlyArray<string>) => [
  ...jvmOptions,
  "-Xmx512m",
  "--class-path",
  [...overrides, "target/classes", "target/test-classes", classPathOf(module)].join(delimiter),
  "org.junit.platform.console.ConsoleLauncher",
  "execute",
  "--fail-fast",
  "--fail-if-no-tests",
  "--details=summary",
  ...testClassesOf(module).map((name) => `--select-class=${name}`)
]

const detailsPattern = /clazz=([\w.$]+),.* filename=([\w.]+),.* lineNumber=(\d+), description=(.*), testsInOrder=/

const readMutant = (details: string, module: string, timeoutMillis: number): Mutant => {
  const [, className = "", fileName = "", line, description = ""] =
    detailsPattern.exec(readFileSync(details, "utf8")) ??
      assert.fail(`${details} has an unknown format`)
  const [directory, classPath] = [dirname(details), className.replaceAll(".", "/")]
  return {
    file: join("clients/java/client/src/main/java", dirname(classPath), fileName),
    line: Number(line),
    // The name of the enclosing method is omitted, because the compiler numbers lambdas by position.
    change: description.replace(/ for \S+::\S+$/, "").replaceAll(/\w+\//g, ""),
    test: Effect.gen(function*() {
      cpSync(join(directory, `${className}.class`), join(directory, `${classPath}.class`))
      const options = { cwd: module, timeoutMillis }
      const { code, stderr, stdout } = yield* runProgram("java", junitArguments(module, directory), "", options)
      const output = stdout + stderr
      if (code === 0) return "survived"
      if (output.includes("VerifyError")) return "invalid"
      if (/[1-9]\d* tests failed|Java heap space|java timed out/.test(output)) return "detected"
      return yield* new CommandFailed({ message: `JUnit exited with ${code}, but no test failed:\n${output}` })
    })
  }
}

/** PIT reports no column, so equal changes in one line are numbered in the order of the bytecode. */
const numberDuplicates = (mutants: ReadonlyArray<Mutant>): ReadonlyArray<Mutant> =>
  Object.values(Array.groupBy(mutants, ({ change, file, line }) => `${file}:${line}:${change}`)).flatMap((group) =>
    group.length === 1
      ? group
      : group.map((mutant, at) => ({ ...mutant, change: `${mutant.change} (${at + 1} of ${group.length})` }))
  )

export const java: Area = {
  name: "java",
  needs: [Toolchains.java],
  equivalents,
  mutants: Effect.gen(function*() {
    const module = join(yield* temporaryProject, "client")
    yield* maven(module, "--activate-profiles", "mutation", "test-compile", ...writeClassPath, ...exportMutants)
    const [unmutated] = yield* Effect.timed(outputOf(["java", ...junitArguments(module)], { cwd: module }))
    return numberDuplicates(
      globSync(join(module, "target/pit-reports/export/**/details.txt"))
        .toSorted(new Intl.Collator("en", { numeric: true }).compare)
        .map((details) => readMutant(details, module, timeoutMillisFor(Duration.toMillis(unmutated))))
    )
  })
}
