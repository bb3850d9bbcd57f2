/**
 * Builds the programs in `hosts/`. Each prints `ready`, and then runs the job once for each key on its input. The job
 * prints `started KEY TOKEN`, fails if the token is a multiple of seven, and otherwise prints `finished KEY TOKEN`. The
 * program then prints `succeeded KEY`, also after a skip, or `failed KEY`.
 */
import { Effect } from "effect"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { jvmOptions } from "../../../scripts/packages/maven.ts"
import { findPython, goPackage, pythonPackage } from "../../../scripts/packages/tools.ts"
import { javaClientJar } from "../../support/adapters/Programs.ts"
import { pythonDependencies } from "../../support/adapters/Toolchains.ts"
import { type Command, runIn } from "../../support/Process.ts"
import { install } from "../package/projects.ts"
import { packageFile } from "../PackageFile.ts"

export const buildHosts = Effect.gen(function*() {
  const project = yield* Effect.flatMap(packageFile, install)
  const jar = yield* javaClientJar
  const directory = join(project.directory, "hosts")
  cpSync(join(import.meta.dirname, "hosts"), directory, { recursive: true })
  const run = runIn(directory)
  yield* run("go", "mod", "init", "host")
  yield* run("go", "mod", "edit", "-require=holdfast@v0.0.0", `-replace=holdfast=${goPackage}`)
  yield* run("go", "mod", "tidy")
  yield* run("go", "build", "-buildvcs=false", "-o", "host", "host.go")
  yield* run("javac", "-Xlint:all,-path", "-Werror", "-cp", jar, "Host.java")
  const python = ["env", `PYTHONPATH=${join(pythonPackage, "src")}`, findPython(...pythonDependencies)!]
  return {
    TypeScript: [process.execPath, join(directory, "main.ts")],
    Python: [...python, join(directory, "host.py")],
    Go: [join(directory, "host")],
    Java: ["java", ...jvmOptions, "-cp", `${jar}:${directory}`, "Host"],
    shell: ["sh", join(directory, "host.sh"), join(project.directory, "node_modules/.bin/holdfast")]
  } satisfies Record<string, Command>
})
