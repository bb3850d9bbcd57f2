/**
 * Splits `effect` between the program and the bundle, by the stability annotation of each export. Stable exports are
 * imported from the program's `effect`. Unstable ones may change in any release, so they are bundled, and import their
 * own stable dependencies from the program.
 */
import { readFileSync } from "node:fs"
import { join, relative } from "node:path"
import type { Plugin } from "rolldown"
import { parse } from "../tidy/Source.ts"

/** `effect` is the directory of the installed package. */
export const externalizeStable = (effect: string): Plugin => {
  const dist = join(effect, "dist")
  if (!readFileSync(join(dist, "encoding/SchemaBinary.js"), "utf8").includes(unchanged)) {
    throw new Error(`Effect's SchemaBinary no longer contains \`${unchanged}\`. Update externalizeStable.`)
  }
  return {
    name: "externalize-stable",
    resolveId: (source, importer) =>
      importer?.startsWith(dist) === true && source.startsWith("effect/") ? { id: source, external: true } : null,
    load(id) {
      const module = relative(dist, id).replace(/\.js$/, "")
      // Internal modules cannot be imported, and index modules only re-export.
      return module.startsWith("..") || /(^|\/)(internal\/.*|index)$/.test(module) ? null : unstableOf(id, module)
    }
  }
}

// `SchemaBinary` signals an unchanged value with a sentinel that only the schema parser of the same release recognizes.
// An ordinary success is equivalent, and works with every release.
const unchanged = "accept(input, options) ? InternalParserProtocol.sameExit :"
const succeeded = "accept(input, options) ? InternalParserProtocol.succeed(input) :"

/** The module's source, with its stable exports replaced by imports from the program's `effect`. */
const unstableOf = (path: string, module: string): string => {
  const text = readFileSync(path, "utf8").replace(unchanged, succeeded)
  const { comments, module: { staticExports } } = parse(path, text)
  const isStable = (start: number) =>
    comments.findLast(({ end, type }) => type === "Block" && end <= start)?.value.includes("@stability stable") === true
  const exported: Array<string | null> = []
  const used: Array<string | null> = []
  let rest = text
  for (const { end, entries, start } of staticExports.toReversed()) {
    // In an export list, each name has its own comment.
    const isList = text.startsWith("export {", start)
    const stable = entries.filter((entry) => isStable(isList ? entry.start : start))
    if (stable.length === 0) continue
    exported.push(...stable.map(({ exportName }) => exportName.name))
    if (!isList) used.push(...stable.map(({ localName }) => localName.name))
    const others = entries.filter((entry) => !stable.includes(entry)).map((entry) => text.slice(entry.start, entry.end))
    const from = entries[0]?.moduleRequest?.value
    const left = `export { ${others.join(", ")} }${from === undefined ? "" : ` from "${from}"`}`
    rest = rest.slice(0, start) + (others.length > 0 ? left : "") + rest.slice(end)
  }
  if (exported.length === 0) return text
  const program = `from "effect/${module}"`
  return `import { ${used.join(", ")} } ${program}\nexport { ${exported.join(", ")} } ${program}\n${rest}`
}
