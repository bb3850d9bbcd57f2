/**
 * Builds a benchmark's program with Holdfast's client package of a given release.
 */
import { Effect, type Scope } from "effect"
import { copyFileSync } from "node:fs"
import { basename, delimiter, join } from "node:path"
import { javaClientJar, releasedJavaClientJar } from "../../test/support/adapters/Programs.ts"
import type { Command } from "../../test/support/Process.ts"
import { installationOf, previous, type Release, unpack } from "../../test/support/Release.ts"
import { tempDir } from "../../test/support/TempDir.ts"
import { Java } from "../peers/java/Java.ts"
import { Python } from "../peers/python/Python.ts"
import { output, type Requirements } from "../peers/System.ts"

export interface Program extends Requirements {
  readonly build: (release: Release) => Effect.Effect<Command, never, Scope.Scope>
}

/** Sources are given relative to this directory. */
const bench = join(import.meta.dirname, "..")

export const go = (source: string, ...args: ReadonlyArray<string>): Program => ({
  needs: ["go"],
  hint: "install Go",
  build: Effect.fnUntraced(function*(release) {
    const directory = yield* tempDir
    const [program, modFile] = [join(directory, "program"), join(directory, "go.mod")]
    for (const file of ["go.mod", "go.sum"]) copyFileSync(join(bench, file), join(directory, file))
    if (release !== "current") {
      unpack(release === "previous" ? previous : release, directory, "clients/go")
      yield* output("go", ["mod", "edit", `-replace=holdfast=${join(directory, "clients/go")}`, modFile])
    }
    yield* output("go", ["build", "-C", join(bench, source), "-buildvcs=false", `-modfile=${modFile}`, "-o", program])
    return [program, ...args]
  })
})

/** The program's first argument is the path of `holdfast/promise`. */
export const typescript = (source: string): Program => ({
  needs: [],
  hint: "",
  build: (release) =>
    Effect.map(installationOf(release), ({ library }) => [process.execPath, join(bench, source), library])
})

const interpreter = process.env["PYTHON"] || "python3"

export const python = (source: string): Program => ({
  needs: [interpreter],
  hint: Python.hint,
  build: Effect.fnUntraced(function*(release) {
    const sources = "clients/python/src"
    const tree = release === "current" ? join(bench, "..") : yield* tempDir
    if (release !== "current") unpack(release === "previous" ? previous : release, tree, sources)
    return ["env", `PYTHONPATH=${join(tree, sources)}`, interpreter, "-B", join(bench, source)]
  })
})

export const java = (source: string): Program => ({
  needs: Java.needs,
  hint: Java.hint,
  build: Effect.fnUntraced(function*(release) {
    const directory = yield* tempDir
    const jar = yield* release === "current"
      ? javaClientJar
      : releasedJavaClientJar(release === "previous" ? previous : release)
    yield* output("javac", ["-cp", jar, "-d", directory, join(bench, source)])
    // On one core, the threads of many clients would starve a background compiler, and TLS would stay interpreted.
    const flags = ["-Xbatch", "-XX:TieredStopAtLevel=1"]
    return ["java", ...flags, "-cp", [jar, directory].join(delimiter), basename(source, ".java")]
  })
})
