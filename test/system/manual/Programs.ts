/**
 * The programs of the use cases in `examples/`, and the variants that the tests derive from them. An edit that does not
 * match is a defect, so that a change to an example cannot silently disable a test.
 */
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"

const examples = join(import.meta.dirname, "../../../examples")

/** The folder in `examples/` of each program, which is also the name of its page. */
export const folders = {
  Invoices: "scheduled-job",
  Scheduler: "leader-election",
  Report: "database-write",
  Export: "limit-concurrency"
}

/** The folders of all use cases. `test/system/partitions` runs the last one. */
export const useCases = [...new Set(Object.values(folders)), "divide-partitions"]

/** The paths of the programs with this extension. */
export const filesOf = (extension: string): ReadonlyArray<string> =>
  globSync(useCases.map((folder) => join(examples, folder, `*.${extension}`)))

export type Example = keyof typeof folders

/** In a `Stuck` program, a step that cannot be canceled replaces the placeholder, and the TTL is the default. */
export type Program = Example | `Stuck${Example}`

export interface Syntax {
  readonly fileOf: (example: Example) => string
  /** A statement that fails if the variable `customer` is "invalid". */
  readonly validation: string
  /** A statement that prints "stuck", and then waits for the end of the standard input, whatever happens. */
  readonly stuckStep: string
}

export const edit = (source: string, pattern: RegExp, replacement: string): string => {
  if (!pattern.test(source)) throw new Error(`${pattern} does not match this program:\n${source}`)
  return source.replace(pattern, replacement)
}

const longTtl = /ttl: "\d+ \w+", |ttl=\d+, |holdfast\.WithTTL\([^)]*\), |\.ttl\(Duration\.\w+\(\d+\)\)/

const stuck = (example: Example, source: string, { stuckStep }: Syntax): string => {
  const withStep = example === "Report"
    ? edit(source, /^(\s*).* Build the report here\.$/m, `$1${stuckStep}\n$&`)
    : edit(source, /^(\s*).* Your work goes here\b.*/m, `$1${stuckStep}`)
  return example === "Export" ? edit(withStep, longTtl, "") : withStep
}

export const read = (example: Example, { fileOf }: Pick<Syntax, "fileOf">): string =>
  readFileSync(join(examples, folders[example], fileOf(example)), "utf8")

/** Returns the source of every program. The scheduled job fails for the customer "invalid". */
export const sourcesIn = (syntax: Syntax): ReadonlyArray<readonly [Program, string]> =>
  (Object.keys(folders) as Array<Example>).flatMap((example) => {
    const source = read(example, syntax)
    const validated = source.replace(/^(\s*).*invoicing.*/m, `$1${syntax.validation}\n$&`)
    return [[example, validated], [`Stuck${example}`, stuck(example, source, syntax)]] as const
  })
