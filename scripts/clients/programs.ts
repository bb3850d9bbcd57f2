/**
 * Builds the adapter of each client library, optionally with a bug injected into a temporary copy of the library.
 */
import { Effect } from "effect"
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs"
import { delimiter, join } from "node:path"
import type { Program } from "../../test/conformance/Adapter.ts"
import { tempDir } from "../../test/support/TestCluster.ts"
import { buildClientJar, copyJavaSources, javaPrograms, jvmOptions } from "./maven.ts"
import { adapters, exec, findPython, goPackage, missingGo, pythonPackage } from "./tools.ts"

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
  args: ["--no-warnings", "--expose-gc", join(adapters, "typescript/main.ts")]
}

export const pythonAdapter = Effect.fnUntraced(function*(style: "threads" | "tasks", bug?: Bug) {
  const directory = yield* tempDir
  cpSync(join(pythonPackage, "src"), directory, { recursive: true })
  cpSync(join(adapters, "python"), directory, { recursive: true })
  if (bug !== undefined) inject(join(directory, "holdfast", bug.file), join(directory, "holdfast", bug.file), bug)
  const program: Program = { command: findPython("wsproto")!, args: [join(directory, `${style}.py`)] }
  return program
})

export const goAdapter = Effect.fnUntraced(function*(bug?: Bug) {
  const directory = yield* tempDir
  const [command, overlay] = [join(directory, "adapter"), join(directory, "overlay.json")]
  const replacements: Record<string, string> = {}
  if (bug !== undefined) {
    const [source, target] = [join(goPackage, bug.file), join(directory, bug.file)]
    inject(source, target, bug)
    replacements[source] = target
  }
  writeFileSync(overlay, JSON.stringify({ Replace: replacements }))
  yield* exec(join(adapters, "go"), ["go", "build", "-overlay", overlay, "-o", command, "."])
  const program: Program = { command, args: [] }
  return program
})

export const javaAdapter = Effect.gen(function*() {
  const directory = yield* tempDir
  const jar = yield* buildClientJar(copyJavaSources(directory))
  const source = join(javaPrograms, "src/main/java/holdfast/conformance/Adapter.java")
  yield* exec(directory, ["javac", ...jvmOptions.map((option) => `-J${option}`), "-cp", jar, "-d", "classes", source])
  const classPath = [jar, join(directory, "classes")].join(delimiter)
  const program: Program = { command: "java", args: [...jvmOptions, "-cp", classPath, "holdfast.conformance.Adapter"] }
  return program
})

const etcdSources = "/usr/share/gocode"

export const missingEtcdClient = (): ReadonlyArray<string> => [
  ...missingGo(),
  ...existsSync(join(etcdSources, "src/go.etcd.io/etcd/clientv3")) ? [] : ["Debian's golang-etcd-server-dev"]
]

export const etcdAdapter = Effect.fnUntraced(function*(recipe: "mutex" | "election") {
  const command = join(yield* tempDir, "adapter")
  const env = { GO111MODULE: "off", GOPATH: etcdSources }
  yield* exec(join(adapters, "etcd"), ["go", "build", "-o", command, "main.go"], env)
  const program: Program = { command, args: [recipe] }
  return program
})
