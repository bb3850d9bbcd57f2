/**
 * Writes the entry points that `exports` in package.json names. Each re-exports one bundle. `import` and `require` of
 * `holdfast/fencing` return the same objects.
 */
import { mkdirSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import type { OutputChunk } from "rolldown"

export const writeEntryPoints = (dist: string, chunks: ReadonlyArray<OutputChunk>): void => {
  const write = (file: string, ...lines: ReadonlyArray<string>) =>
    writeFileSync(join(dist, file), `${lines.join("\n")}\n`)
  const namesOf = (entry: string) => chunks.find(({ isEntry, name }) => isEntry && name === entry)?.exports ?? []
  const reexport = (entry: string, from: string) => `export { ${namesOf(entry).join(", ")} } from "${from}"`

  mkdirSync(dirname(join(dist, needsEffect)))
  write(needsEffect, `import "effect/Formatter"`)
  write("index.js", `import "./${needsEffect}"`, reexport("index", "./effect/shared/index.js"))
  write("testing.js", `import "./${needsEffect}"`, reexport("testing", "./effect/shared/testing.js"))
  for (const name of ["promise", "promise-testing"]) {
    write(`${name}.js`, reexport(name, `./effect/own/${name}.js`))
    write(`${name}.cjs`, `module.exports = require("./effect/own/${name}.cjs")`)
  }
  write("fencing.js", reexport("fencing", "./fencing.cjs"))
  write("fencing.cjs", chooseFencing, ...namesOf("fencing").map((name) => `exports.${name} = entry.${name}`))
}

/**
 * Loaded first, this file imports a module that only `effect` 4 has. If that fails, no Holdfast code can run to report
 * it, but every runtime and bundler names the importing file: "Cannot find package 'effect' imported from …". The path
 * therefore serves as the error message.
 */
const needsEffect = "needs-effect-4.1--else-import-holdfast/promise.js"

/** CommonJS, because only `require` can load an optional package synchronously. */
const chooseFencing =
  `// Prefer the program's own effect, which the exports for Effect programs need. Otherwise use the bundled copy.
const load = () => {
  try {
    if (/^4\\./.test(require("effect/package.json").version)) return require("./effect/shared/fencing.js")
  } catch {
    // effect is not installed, or this runtime cannot load it.
  }
  return require("./effect/own/fencing.cjs")
}
const entry = load()`
