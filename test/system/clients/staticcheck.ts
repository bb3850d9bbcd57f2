/** Runs Staticcheck on every Go file of the repository: on each module, and on each program that has no module. */
import { Effect } from "effect"
import { dirname, join } from "node:path"
import { goPackage, root } from "../../../scripts/packages/tools.ts"
import { adapters } from "../../support/adapters/Programs.ts"
import { runIn } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"

const staticcheck = "honnef.co/go/tools/cmd/staticcheck@v0.8.2"

const trackedFiles = (pattern: string) =>
  Effect.map(
    runIn(root)("git", "ls-files", pattern),
    (output) => output.trim().split("\n").map((file) => join(root, file))
  )

export const checkAllGoCode = Effect.gen(function*() {
  const directory = yield* tempDir
  yield* runIn(directory, { GOBIN: directory })("go", "install", staticcheck)
  const check = (cwd: string, target: string, env: NodeJS.ProcessEnv = {}) =>
    runIn(cwd, { GOFLAGS: "-buildvcs=false", ...env })(join(directory, "staticcheck"), "-tags=replay", target)

  const files = yield* trackedFiles("*.go")
  const modules = (yield* trackedFiles("*/go.mod")).map(dirname)
  const isIn = (module: string, file: string) => file.startsWith(`${module}/`)
  for (const module of modules.filter((each) => files.some((file) => isIn(each, file)))) yield* check(module, "./...")

  // The other programs are single files. This module provides their dependencies.
  yield* runIn(directory)("go", "mod", "init", "programs")
  const dependencies = [
    "-require=holdfast@v0.0.0",
    `-replace=holdfast=${goPackage}`,
    "-require=github.com/lib/pq@v1.12.3"
  ]
  yield* runIn(directory)("go", "mod", "edit", ...dependencies)
  for (const file of files.filter((each) => !modules.some((module) => isIn(module, each)))) {
    const usesDebianEtcd = isIn(join(adapters, "etcd"), file)
    const env = usesDebianEtcd ? { GO111MODULE: "off", GOPATH: "/usr/share/gocode" } : { GOFLAGS: "-mod=mod" }
    yield* check(directory, file, env)
  }
})
