/**
 * Makes an ES module bundle read some built-in modules through `getBuiltinModule`. For an `import`, Node evaluates all
 * exports of the module, even the lazy ones: `node:http` then loads undici, and `node:tls` the root certificates.
 */
import type { Plugin } from "rolldown"

const expensive = new Set(["node:crypto", "node:dns", "node:fs", "node:http", "node:net", "node:process", "node:tls"])

const prefix = "\0builtin:"

/**
 * Exports every name as a pure expression, so that the bundle retains only those that it uses. Another runtime may lack
 * a module that the program never calls.
 */
const sourceOf = (module: string): string => {
  const names = Object.keys(process.getBuiltinModule(module)!)
  return [
    `const builtin = (name) => process.getBuiltinModule("${module}")?.[name]`,
    ...names.map((name) => `export const ${name} = /*#__PURE__*/ builtin("${name}")`)
  ].join("\n")
}

export const builtinsWithoutFacade: Plugin = {
  name: "builtins-without-facade",
  resolveId: (source, _, { kind }) =>
    kind === "import-statement" && expensive.has(source) ? `${prefix}${source}` : null,
  load: (id) => id.startsWith(prefix) ? sourceOf(id.slice(prefix.length)) : null
}
