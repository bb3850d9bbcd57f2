/**
 * Builds the adapter of each client library, optionally with a bug injected into a temporary copy of the library.
 */
import { Effect } from "effect"
import { cpSync, readFileSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import { buildClientJar, javaPrograms, jvmOptions, temporaryProject } from "../../../scripts/packages/maven.ts"
import { findPython, goPackage, pythonPackage, root } from "../../../scripts/packages/tools.ts"
import { file as existingFile } from "../Prerequisite.ts"
import { runIn } from "../Process.ts"
import { type Released, unpack } from "../Release.ts"
import { tempDir } from "../TempDir.ts"
import type { Program } from "./Adapter.ts"
import { pythonDependencies } from "./Toolchains.ts"

export const adapters = import.meta.dirname

/** An injected bug: the text `from` in a source file is replaced with `to`. */
export interface Bug {
  readonly file: string
  readonly from: string
  readonly to: string
}

const inject = (source: string, target: string, { file, from, to }: Bug): void => {
  const parts = readFileSync(source, "utf8").split(from)
  if (parts.length !== 2) throw new Error(`${file} must contain this exactly once: ${from}`)
  writeFileSync(target, parts.join(to))
}

export const typescriptAdapter: Program = {
  command: process.execPath,
  args: ["--no-warnings", "--expose-gc", join(adapters, "typescript/main.ts")],
  canBlock: true
}

export const pythonAdapter = Effect.fnUntraced(function*(style: "threads" | "tasks", bug?: Bug) {
  const directory = yield* tempDir
  cpSync(join(pythonPackage, "src"), directory, { recursive: true })
  cpSync(join(adapters, "python"), directory, { recursive: true })
  if (bug !== undefined) inject(join(directory, "holdfast", bug.file), join(directory, "holdfast", bug.file), bug)
  const program: Program = { command: findPython(...pythonDependencies)!, args: [join(directory, `${style}.py`)] }
  return program
})

export const goAdapter = Effect.fnUntraced(function*(bug: Bug | null) {
  const directory = yield* tempDir
  const [command, overlay] = [join(directory, "adapter"), join(directory, "overlay.json")]
  const replacements: Record<string, string> = {}
  if (bug !== null) {
    const [source, target] = [join(goPackage, bug.file), join(directory, bug.file)]
    inject(source, target, bug)
    replacements[source] = target
  }
  writeFileSync(overlay, JSON.stringify({ Replace: replacements }))
  yield* runIn(join(adapters, "go"))("go", "build", "-buildvcs=false", "-overlay", overlay, "-o", command, ".")
  const program: Program = { command, args: [] }
  return program
}, Effect.orDie)

/** `.ci/run` builds this JAR once for all suites, and names it in `JAVA_CLIENT_JAR`. */
export const javaClientJar = Effect.gen(function*() {
  return process.env["JAVA_CLIENT_JAR"] ?? (yield* buildClientJar(yield* temporaryProject))
}).pipe(Effect.orDie)

export const releasedJavaClientJar = Effect.fnUntraced(function*(release: Released) {
  const directory = yield* tempDir
  unpack(release, directory, "clients/java")
  return yield* buildClientJar(join(directory, "clients/java"))
}, Effect.orDie)

/** Compiles the adapter in a copy of `test/system/java` against this JAR. */
export const javaAdapterOf = Effect.fnUntraced(function*(jar: string, programs: string) {
  const directory = yield* tempDir
  const source = join(programs, "src/main/java/holdfast/conformance/Adapter.java")
  yield* runIn(directory)("javac", ...jvmOptions.map((option) => `-J${option}`), "-cp", jar, "-d", "classes", source)
  const classPath = [jar, join(directory, "classes")].join(delimiter)
  const program: Program = { command: "java", args: [...jvmOptions, "-cp", classPath, "holdfast.conformance.Adapter"] }
  return program
}, Effect.orDie)

export const javaAdapter = Effect.flatMap(javaClientJar, (jar) => javaAdapterOf(jar, join(root, javaPrograms)))

const etcdSources = "/usr/share/gocode"

/** From Debian's golang-etcd-server-dev. */
export const etcdClient = existingFile(join(etcdSources, "src/go.etcd.io/etcd/clientv3"))

export const etcdAdapter = Effect.fnUntraced(function*(recipe: "mutex" | "election") {
  const command = join(yield* tempDir, "adapter")
  const env = { GO111MODULE: "off", GOPATH: etcdSources }
  yield* runIn(join(adapters, "etcd"), env)("go", "build", "-buildvcs=false", "-o", command, "main.go")
  const program: Program = { command, args: [recipe] }
  return program
}, Effect.orDie)
