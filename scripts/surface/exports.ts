/**
 * Lists the exports of every entry point of the package, with the members of their types.
 */
import { join } from "node:path"
import { type Checker, type Project, type Symbol, SymbolFlags, type Type } from "typescript/sync"
import { entries as entryPoints } from "../reference/PublicName.ts"
import { TypeWalker } from "./TypeWalker.ts"

interface Export {
  /** The entry point and the export's name, such as `holdfast/promise Lock`. */
  readonly name: string
  readonly symbol: Symbol
}

/**
 * An exported type is expanded once, and referenced by name elsewhere. Where `recorded` has it expanded, it stays
 * expanded, so that exporting a formerly internal type changes no entry.
 */
export const exportEntries = (
  project: Project,
  root: string,
  recorded: ReadonlyArray<string>
): ReadonlyArray<string> => {
  const { checker } = project
  const exports = exportsOf(project, root)
  const names = new Map<unknown, string>()
  for (const { name, symbol } of exports.toReversed()) names.set(symbol, name.split(" ")[1]!)
  const expanded = new Set(recorded.flatMap(parentPaths))
  const referenced = new Set(recorded)
  const walker = new TypeWalker(checker, (type, path) => {
    const name = names.get(type.getAliasSymbol()) ?? names.get(type.getSymbol())
    return expanded.has(path) && !referenced.has(`${path}: ${name}`) ? undefined : name
  })
  return exports.flatMap(({ name, symbol }) =>
    meaningsOf(checker, symbol).flatMap(([meaning, type]) => {
      const path = `${name} ${meaning}`
      // The HTTP section covers `Api` through the OpenAPI document, whose operation ids are its endpoint names.
      return name === "holdfast Api" ? [path] : [path, ...walker.entries(path, type)]
    })
  )
}

const exportsOf = ({ checker, program }: Project, root: string): ReadonlyArray<Export> =>
  Object.entries(entryPoints).flatMap(([entryPoint, file]) =>
    checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(join(root, file))!)!).map((
      symbol
    ) => ({
      name: `${entryPoint} ${symbol.name}`,
      symbol: symbol.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol
    }))
  )

const meaningsOf = (checker: Checker, symbol: Symbol): ReadonlyArray<readonly [meaning: string, Type]> => [
  ...symbol.flags & SymbolFlags.Value ? [["value", checker.getTypeOfSymbol(symbol)!] as const] : [],
  ...symbol.flags & SymbolFlags.Type ? [["type", checker.getDeclaredTypeOfSymbol(symbol)] as const] : []
]

/** The paths whose expansion produced this entry. */
const parentPaths = (entry: string): ReadonlyArray<string> =>
  Array.from(entry.split(": ")[0]!.matchAll(/[.([]/g), ({ index }) => entry.slice(0, index))
