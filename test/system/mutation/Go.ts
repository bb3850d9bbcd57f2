/**
 * Leases and renewal in the Go client. Gremlins cannot test a sample, so its dry run lists the mutants, and this module
 * applies them.
 */
import { Effect } from "effect"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { goPackage } from "../../../scripts/packages/tools.ts"
import * as Toolchains from "../../support/adapters/Toolchains.ts"
import { runIn } from "../../support/Process.ts"
import type { Area, Mutant } from "./Area.ts"
import { equivalents } from "./equivalents/Go.ts"
import { copyOf, prepareTests, withReplacement } from "./PackageCopy.ts"

const gremlins = "github.com/go-gremlins/gremlins/cmd/gremlins@v0.6.0"
const files = ["block", "client", "clock", "lock", "renewer", "session", "session_end", "session_pool"]
  .map((name) => `${name}.go`)

/** The report has only the type and the position of a mutation. */
const replacements: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  ARITHMETIC_BASE: { "+": "-", "-": "+", "*": "/", "/": "*", "%": "*" },
  CONDITIONALS_BOUNDARY: { "<": "<=", "<=": "<", ">": ">=", ">=": ">" },
  CONDITIONALS_NEGATION: { "<": ">=", "<=": ">", ">": "<=", ">=": "<", "==": "!=", "!=": "==" },
  INCREMENT_DECREMENT: { "++": "--", "--": "++" },
  INVERT_LOGICAL: { "&&": "||", "||": "&&" },
  INVERT_LOOPCTRL: { break: "continue", continue: "break" }
}

/** The mutants of `invert-negatives` are duplicates of arithmetic mutants. */
const mutators = ["--invert-logical", "--invert-loopctrl", "--invert-negatives=false"]

interface Mutation {
  readonly type: string
  readonly line: number
  readonly column: number
}

interface Report {
  readonly files: ReadonlyArray<{ readonly file_name: string; readonly mutations: ReadonlyArray<Mutation> }>
}

const editOf = (source: string, { column, line, type }: Mutation) => {
  const from = source.split("\n", line - 1).join("\n").length + column
  const [, token = "", right] = /^([-+*/%<>=!&|]+|\w+)( ?[\w.!]*)/.exec(source.slice(from)) ?? []
  const replacement = replacements[type]?.[token]
  if (replacement === undefined) throw new Error(`unknown mutation ${type} of "${token}" in line ${line}`)
  const [left] = /\S* ?$/.exec(source.slice(from - column, from))!
  const change = `${left}${token}${right} -> ${left}${replacement}${right}`
  return { from, to: from + token.length, replacement, change }
}

const mutants = Effect.gen(function*() {
  const directory = yield* copyOf(goPackage)
  // A dry run measures coverage, which is not needed here.
  const withoutTests = runIn(directory, { GOFLAGS: "-run=^$ -vet=off" })
  yield* withoutTests("go", "run", gremlins, "unleash", "--dry-run", "--output=report.json", ...mutators)
  const report: Report = JSON.parse(readFileSync(join(directory, "report.json"), "utf8"))

  const compile = runIn(directory)("go", "test", "-c", "-o=tests", "-vet=off", "-gcflags=-N -l", "-ldflags=-s -w")
  yield* compile
  const tests = yield* prepareTests(directory, ["./tests", "-test.parallel=16"], /^--- FAIL/)
  const compileAndTest = Effect.andThen(compile, tests).pipe(
    Effect.catch((error) => /\.go:\d+:\d+: /.test(error.message) ? Effect.succeed("invalid" as const) : error)
  )
  return files.flatMap((file) => {
    const path = join(directory, file)
    return report.files.find(({ file_name }) => file_name === file)!.mutations
      .toSorted((a, b) => a.line - b.line || a.column - b.column || a.type.localeCompare(b.type))
      .map((mutation): Mutant => {
        const { change, ...edit } = editOf(readFileSync(path, "utf8"), mutation)
        const test = withReplacement(path, edit, compileAndTest)
        return { file: `clients/go/${file}`, line: mutation.line, change, test }
      })
  })
})

export const go: Area = { name: "go", needs: [Toolchains.go], mutants, equivalents }
