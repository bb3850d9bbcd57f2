/**
 * Compares the specification's table of the drivers' constants with the sources. The transcripts cover the manager's.
 */
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "vitest"
import { constants } from "../../../src/client/manager/Constants.ts"

const root = join(import.meta.dirname, "../../..")
const read = (path: string): string => readFileSync(join(root, path), "utf8")

const drivers = {
  TypeScript: "src/client/{engine,transport}/**/*.ts",
  Python: "clients/python/src/holdfast/*.py",
  Go: "clients/go/!(*_test).go",
  Java: "clients/java/client/src/main/java/holdfast/internal/*.java"
}
type Language = keyof typeof drivers

const table = read("docs/internals/connection-manager.md").split("\n## ").find((text) => text.startsWith("Constants"))!
const rows = [...table.matchAll(/^\| `(\w+)` \| (.*?) \|/gm)].map(([, name, cell]) => ({ name: name!, cell: cell! }))

/** Reads a cell such as `4,096; Python 256; Go none`. The list is empty for `none`. */
const specified = (cell: string, language: Language): ReadonlyArray<number> => {
  const [common, ...exceptions] = cell.split("; ")
  const value = exceptions.find((text) => text.startsWith(`${language} `))?.slice(language.length + 1) ?? common!
  return value === "none" ? [] : [Number(value.replaceAll(",", ""))]
}

const normalize = (name: string): string => name.replaceAll("_", "").toLowerCase()

/** Returns a function that finds the values of a name in definitions such as `A = 1` and `a, b = 1, 2`. */
const definitionsIn = (language: Language) => {
  const definition =
    /^(?:(?:export )?const |\t| +(?:private )?static final \w+ )?(\w+(?:, \w+)*) += (.*?)(?:;| +\/\/.*)?$/gm
  const found = globSync(drivers[language], { cwd: root })
    .flatMap((path) => [...read(path).matchAll(definition)])
    .flatMap(([, names, values]) =>
      names!.split(", ").map((name, index) => ({ name: normalize(name), value: values!.split(", ")[index] }))
    )
  return (wanted: string): ReadonlyArray<number> =>
    found.filter(({ name }) => name === normalize(wanted)).map(({ value }) => Number(value?.replaceAll("_", "")))
}

it.each(Object.keys(drivers) as Array<Language>)(
  "the %s driver defines each constant once, as specified",
  (language) => {
    const valuesOf = definitionsIn(language)
    expect(rows).not.toEqual([])
    expect(Object.fromEntries(rows.map(({ name }) => [name, valuesOf(name)])))
      .toEqual(Object.fromEntries(rows.map(({ cell, name }) => [name, specified(cell, language)])))
  }
)

it("the Go driver's copy of httpWaitMillis equals the manager's", () => {
  expect(definitionsIn("Go")("httpWaitMillis")).toEqual([constants.httpWaitMillis])
})
