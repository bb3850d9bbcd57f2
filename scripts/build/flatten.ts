/**
 * Merges declaration files into one that contains an entry's exports and everything they reference. Package imports
 * are omitted; the caller supplies stand-ins for them.
 */
import { posix } from "node:path"
import { parse } from "../tidy/Source.ts"

interface Elsewhere {
  readonly path: string
  /** The name in that file. */
  readonly name: string
}

interface File {
  /** Declarations by name, each with its comment and without `export`. */
  readonly declared: ReadonlyMap<string, string>
  /** Names imported or re-exported from other files of the package. */
  readonly elsewhere: ReadonlyMap<string, Elsewhere>
  /** Files imported as a namespace. */
  readonly wholes: ReadonlyArray<string>
}

export const flatten = (entry: string, read: (path: string) => string): string => {
  const files = new Map<string, File>()
  const fileOf = (path: string): File => {
    const file = files.get(path) ?? fileFrom(path, read(path))
    files.set(path, file)
    return file
  }
  /** Finds the declaration of a name that a file uses. Null if it is not declared in the package. */
  const find = (path: string, name: string): Elsewhere | null => {
    const { declared, elsewhere, wholes } = fileOf(path)
    const other = elsewhere.get(name)
    if (other !== undefined) return find(other.path, other.name)
    if (declared.has(name)) return { path, name }
    return wholes.map((whole) => find(whole, name)).find((found) => found !== null) ?? null
  }
  const taken = new Map<string, { readonly as: string; text: string }>()
  /** Includes a declaration and its dependencies. Returns its name in the merged file. */
  const take = ({ name, path }: Elsewhere): string => {
    const key = `${path} ${name}`
    const before = taken.get(key)
    if (before !== undefined) return before.as
    const isFree = (as: string) => [...taken.values()].every((other) => other.as !== as)
    const one = { as: isFree(name) ? name : `${name}${taken.size}`, text: "" }
    taken.set(key, one)
    one.text = (fileOf(path).declared.get(name) ?? "").replaceAll(words, (word) => {
      const found = word.startsWith("/*") ? null : find(path, word)
      return found === null ? word : take(found)
    })
    return one.as
  }
  const exported = [...fileOf(entry).elsewhere.keys()].map((name) => `${take(find(entry, name)!)} as ${name}`)
  return `${[...taken.values()].map(({ text }) => text).join("\n")}\nexport { ${exported.join(", ")} }\n`
}

/** Matches comments, so that they are left unchanged, and possible names of types or functions. */
const words = /\/\*[^]*?\*\/|(?<![.\w"'])[A-Za-z]\w*(?!\w|["']|\??:)/g

const fileFrom = (path: string, text: string): File => {
  const { module: { staticExports, staticImports }, program } = parse(path, text)
  const pathOf = (request: string) => posix.join(posix.dirname(path), request.replace(/\.ts$/, ".d.ts"))
  const exported = staticExports.flatMap(({ entries }) =>
    entries.map((entry) => ({ local: entry.exportName.name, from: entry.moduleRequest?.value ?? "", entry }))
  )
  const imported = staticImports.flatMap(({ entries, moduleRequest }) =>
    entries.map((entry) => ({ local: entry.localName.value, from: moduleRequest.value, entry }))
  )
  const ours = [...exported, ...imported].filter(({ from }) => from.startsWith("."))
  const wholes = ours.filter(({ entry }) => entry.importName.name === null)
  const declared = new Map<string, string>()
  program.body.forEach((node, index) => {
    const [name] = /(?<=^(?:export )?(?:declare )?(?:abstract )?(?:const|class|interface|type|function) )\w+/
      .exec(text.slice(node.start, node.end)) ?? []
    if (name === undefined) return
    const whole = text.slice(program.body[index - 1]?.end ?? 0, node.start) + text.slice(node.start, node.end)
      .replace(/^export /, "")
    const plain = wholes.reduce((all, { local }) => all.replaceAll(`${local}.`, ""), whole)
      .replaceAll(/import\("[^"]*"\)\./g, (request) => `${/(\w+)"\)\.$/.exec(request)?.[1]}.`)
    declared.set(name, (declared.get(name) ?? "") + plain)
  })
  return {
    declared,
    elsewhere: new Map(
      ours.flatMap(({ entry, from, local }) =>
        local === null || entry.importName.name === null
          ? []
          : [[local, { path: pathOf(from), name: entry.importName.name }]]
      )
    ),
    wholes: wholes.map(({ from }) => pathOf(from))
  }
}
