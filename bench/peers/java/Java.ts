/**
 * Builds the load generator for Holdfast's Java package. ZooKeeper's generator has the same workload and JVM settings.
 */
import { Effect } from "effect"
import { delimiter, join } from "node:path"
import { javaClientJar } from "../../../test/support/adapters/Programs.ts"
import { tempDir } from "../../../test/support/TempDir.ts"
import type { Package } from "../Package.ts"
import { output } from "../System.ts"

/** Compiles the `Load.java` of a directory with the shared workload, and returns the arguments for `java`. */
export const compileLoad = Effect.fnUntraced(function*(directory: string, classPath: string) {
  const classes = yield* tempDir
  const sources = [join(directory, "Load.java"), join(import.meta.dirname, "Driver.java")]
  yield* output("javac", ["-proc:none", "-cp", classPath, "-d", classes, ...sources])
  return ["-cp", [classPath, classes].join(delimiter), "Load"]
})

export const Java: Package = {
  needs: ["java", "javac", "mvn"],
  hint: "apt-get install maven default-jdk-headless",
  drivers: Effect.gen(function*() {
    const args = yield* compileLoad(import.meta.dirname, yield* javaClientJar)
    return [{ name: "Holdfast, Java", command: ["java", ...args] }]
  })
}
