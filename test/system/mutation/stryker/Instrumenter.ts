/** Installs Stryker's instrumenter, which generates mutants and compiles all of them into the code, behind switches. */
import { Effect } from "effect"
import { readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { homedir } from "node:os"
import { join } from "node:path"
import { outputOf } from "../../../support/Process.ts"

const [packageName, version] = ["@stryker-mutator/instrumenter", "10.1.1"]

interface File {
  readonly name: string
  readonly content: string
}

interface Generated {
  readonly id: string
  readonly fileName: string
  /** Lines and columns start at 0. */
  readonly location: Readonly<Record<"start" | "end", { readonly line: number; readonly column: number }>>
  readonly replacement: string
}

interface Instrumented {
  readonly files: ReadonlyArray<File>
  readonly mutants: ReadonlyArray<Generated>
}

const load = Effect.gen(function*() {
  const directory = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "holdfast-test-tools", "stryker")
  const flags = ["--prefix", directory, "--ignore-scripts", "--no-audit", "--prefer-offline"]
  yield* outputOf(["npm", "install", ...flags, `${packageName}@${version}`])
  return createRequire(join(directory, "package.json"))(packageName).Instrumenter
})

const noLogger = { debug() {}, info() {}, warn() {}, isDebugEnabled: () => false }

export const instrument = Effect.fnUntraced(function*(paths: ReadonlyArray<string>) {
  const instrumenter = new (yield* load)(noLogger)
  const originals = paths.map((name) => ({ name, content: readFileSync(name, "utf8"), mutate: true }))
  const { files, mutants } = yield* Effect.promise<Instrumented>(() =>
    instrumenter.instrument(originals, { plugins: null, excludedMutations: [], ignorers: [] })
  )
  return {
    sources: Object.fromEntries(files.map(({ content, name }) => [name, content])),
    mutants: mutants.map((mutant) => ({
      id: mutant.id,
      path: mutant.fileName,
      line: mutant.location.start.line + 1,
      change: changeOf(originals.find(({ name }) => name === mutant.fileName)!, mutant)
    }))
  }
})

const changeOf = ({ content }: File, { location: { end, start }, replacement }: Generated): string => {
  const lines = content.split("\n").slice(start.line, end.line + 1)
  const original = [...lines.slice(0, -1), lines.at(-1)!.slice(0, end.column)].join("\n").slice(start.column)
  return `${original} -> ${replacement}`.replaceAll(/\s+/g, " ")
}
