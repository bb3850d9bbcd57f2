/**
 * Merges declaration files into one that contains an entry's exports and everything they reference. Package imports
 * are omitted; the caller supplies stand-ins for them.
 */
import { posix } from "node:path"
import { parse } from "../tidy/Source.ts"

interface Reference {
  readonly path: string
  /** The name in that file. */
  readonly name: string
}

interface File {
  /** Declarations by name, each with its comment and without `export`. */
  readonly declared: ReadonlyMap<string, string>
  /** Names imported or re-exported from other files of the package. */
  readonly references: ReadonlyMap<string, Reference>
  /** Files imported as a namespace. */
  readonly namespaces: ReadonlyArray<string>
}

export const flatten = (entry: string, read: (path: string) => string): string => {
  const files = new Map<string, File>()
  const fileOf = (path: string): File => {
    const file = files.get(path) ?? fileFrom(path, read(path))
    files.set(path, file)
    return file
  }
  /** Finds the declaration of a name that a file uses. Null if it is not declared in the package. */
  const find = (path: string, name: string): Reference | null => {
    const { declared, references, namespaces } = fileOf(path)
    const other = references.get(name)
    if (other !== undefined) return find(other.path, other.name)
    if (declared.has(name)) return { path, name }
    return namespaces.map((whole) => find(whole, name)).find((found) => found !== null) ?? null
  }
  const included = new Map<string, { readonly as: string; text: string }>()
  /** Includes a declaration and its dependencies. Returns its name in the merged file. */
  const include = ({ name, path }: Reference): string => {
    const key = `${path} ${name}`
    const before = included.get(key)
    if (before !== undefined) return before.as
    const isFree = (as: string) => [...included.values()].every((other) => other.as !== as)
    const one = { as: isFree(name) ? name : `${name}${included.size}`, text: "" }
    included.set(key, one)
    one.text = (fileOf(path).declared.get(name) ?? "").replaceAll(commentOrName, (token) => {
      const found = token.startsWith("/*") ? null : find(path, token)
      return found === null ? token : include(found)
    })
    return one.as
  }
  const exported = [...fileOf(entry).references.keys()].map((name) => `${include(find(entry, name)!)} as ${name}`)
  return `${[...included.values()].map(({ text }) => text).join("\n")}\nexport { ${exported.join(", ")} }\n`
}

/** Matches comments, so that they are left unchanged, and possible names of types or functions. */
const commentOrName = /\/\*[^]*?\*\/|(?<![.\w"'])[A-Za-z]\w*(?!\w|["']|\??:)/g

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
  const namespaces = ours.filter(({ entry }) => entry.importName.name === null)
  const declared = new Map<string, string>()
  program.body.forEach((node, index) => {
    const [name] = /(?<=^(?:export )?(?:declare )?(?:abstract )?(?:const|class|interface|type|function) )\w+/
      .exec(text.slice(node.start, node.end)) ?? []
    if (name === undefined) return
    const whole = text.slice(program.body[index - 1]?.end ?? 0, node.start) + text.slice(node.start, node.end)
      .replace(/^export /, "")
    const plain = namespaces.reduce((all, { local }) => all.replaceAll(`${local}.`, ""), whole)
      .replaceAll(/import\("[^"]*"\)\./g, (request) => `${/(\w+)"\)\.$/.exec(request)?.[1]}.`)
    declared.set(name, (declared.get(name) ?? "") + plain)
  })
  return {
    declared,
    references: new Map(
      ours.flatMap(({ entry, from, local }) =>
        local === null || entry.importName.name === null
          ? []
          : [[local, { path: pathOf(from), name: entry.importName.name }]]
      )
    ),
    namespaces: namespaces.map(({ from }) => pathOf(from))
  }
}
