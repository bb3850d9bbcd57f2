/**
 * The client libraries of the benchmark. To add a package, write a fleet program (see `Fleet.ts`) and list it here.
 */
import { Effect, type Scope } from "effect"
import { copyFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import { javaClientJar, releasedJavaClientJar } from "../../test/support/adapters/Programs.ts"
import type { Command } from "../../test/support/Process.ts"
import { installationOf, previous, type Release, unpack } from "../../test/support/Release.ts"
import { tempDir } from "../../test/support/TempDir.ts"
import { Etcd } from "../peers/etcd/Etcd.ts"
import { Java } from "../peers/java/Java.ts"
import { Python } from "../peers/python/Python.ts"
import { output, type Requirements } from "../peers/System.ts"
import type { SystemName } from "./Systems.ts"

interface Client extends Requirements {
  readonly system: SystemName
  /** Builds the fleet program with Holdfast's package of the given release. */
  readonly build: (release: Release) => Effect.Effect<Command, never, Scope.Scope>
}

const buildGo = (library: string): Client["build"] =>
  Effect.fnUntraced(function*(release) {
    const directory = yield* tempDir
    const [program, modFile] = [join(directory, "fleet"), join(directory, "go.mod")]
    for (const file of ["go.mod", "go.sum"]) copyFileSync(join(import.meta.dirname, "..", file), join(directory, file))
    if (release !== "current") {
      unpack(release === "previous" ? previous : release, directory, "clients/go")
      yield* output("go", ["mod", "edit", `-replace=holdfast=${join(directory, "clients/go")}`, modFile])
    }
    const source = join(import.meta.dirname, "fleet")
    yield* output("go", ["build", "-C", source, "-buildvcs=false", `-modfile=${modFile}`, "-o", program])
    return [program, library]
  })

const buildTypeScript: Client["build"] = (release) =>
  Effect.map(
    installationOf(release),
    ({ library }) => [process.execPath, join(import.meta.dirname, "typescript/main.ts"), library]
  )

const python = process.env["PYTHON"] || "python3"

const buildPython: Client["build"] = Effect.fnUntraced(function*(release) {
  const sources = "clients/python/src"
  const tree = release === "current" ? join(import.meta.dirname, "../..") : yield* tempDir
  if (release !== "current") unpack(release === "previous" ? previous : release, tree, sources)
  return ["env", `PYTHONPATH=${join(tree, sources)}`, python, "-B", join(import.meta.dirname, "fleet.py")]
})

const buildJava: Client["build"] = Effect.fnUntraced(function*(release) {
  const directory = yield* tempDir
  const jar = yield* release === "current"
    ? javaClientJar
    : releasedJavaClientJar(release === "previous" ? previous : release)
  yield* output("javac", ["-cp", jar, "-d", directory, join(import.meta.dirname, "Fleet.java")])
  // On one core, the threads of hundreds of clients would starve a background compiler, and TLS would stay interpreted.
  return ["java", "-Xbatch", "-XX:TieredStopAtLevel=1", "-cp", [jar, directory].join(delimiter), "Fleet"]
})

const go = { needs: ["go"], hint: "install Go" }

export const clients = {
  minimal: { ...go, system: "holdfast", build: buildGo("minimal") },
  go: { ...go, system: "holdfast", build: buildGo("holdfast") },
  typescript: { needs: [], hint: "", system: "holdfast", build: buildTypeScript },
  python: { needs: [python], hint: Python.hint, system: "holdfast", build: buildPython },
  java: { needs: Java.needs, hint: Java.hint, system: "holdfast", build: buildJava },
  etcd: { needs: Etcd.needs, hint: Etcd.hint, system: "etcd", build: buildGo("etcd") }
} satisfies Record<string, Client>
