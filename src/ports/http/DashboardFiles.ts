/**
 * Reads the dashboard's static assets: its own sources, with types stripped, and its libraries from their packages.
 *
 * The package build calls `readFiles` and inlines the result, so an installed node does not need the sources, the
 * libraries or the compiler.
 */
import { Effect } from "effect"
import { readdirSync, readFileSync } from "node:fs"
import { createRequire } from "node:module"
import { dirname, join } from "node:path"

export interface DashboardFiles {
  readonly page: string
  /** The contents of the dashboard's own files, by the file name that the browser requests. */
  readonly own: Readonly<Record<string, string>>
  readonly libraries: Readonly<Record<string, string>>
}

const pageFile = "index.html"

/** For each third-party asset, the npm module to resolve and the file to read from that module's directory. */
const libraryFiles: Readonly<Record<string, readonly [module: string, file: string]>> = {
  "preact.js": ["preact", "preact.mjs"],
  "hooks.js": ["preact/hooks", "hooks.mjs"],
  "htm.js": ["htm", "htm.mjs"],
  "htm-preact.js": ["htm/preact", "index.mjs"],
  // The package's only minified build is not a module, so `readLibraries` appends an export.
  "uplot.js": ["uplot", "uPlot.iife.min.js"],
  "uPlot.min.css": ["uplot", "uPlot.min.css"]
}

const readLibraries = (): DashboardFiles["libraries"] => {
  const { resolve } = createRequire(import.meta.url)
  return Object.fromEntries(
    Object.entries(libraryFiles).map(([name, [module, file]]) => {
      const text = readFileSync(join(dirname(resolve(module)), file), "utf8")
      return [name, name === "uplot.js" ? `${text}\nexport default uPlot\n` : text]
    })
  )
}

// Node's own `stripTypeScriptTypes` is experimental and prints a warning.
const compiler = Effect.promise(() => import("rolldown/utils"))

export const readFiles = (): Promise<DashboardFiles> =>
  Effect.runPromise(Effect.map(compiler, ({ transformSync }) => {
    const directory = join(import.meta.dirname, "../../dashboard")
    const read = (file: string) => readFileSync(join(directory, file), "utf8")
    const assetOf = (file: string): readonly [name: string, text: string] => {
      if (!file.endsWith(".ts")) return [file, read(file)]
      const { code, errors } = transformSync(file, read(file), {
        tsconfig: false,
        typescript: { rewriteImportExtensions: "rewrite" }
      })
      if (errors.length > 0) throw new AggregateError(errors, `Cannot compile the dashboard's ${file}`)
      return [file.replace(/\.ts$/, ".js"), code]
    }
    const own = readdirSync(directory).filter((file) => file !== pageFile && file !== "README.md").map(assetOf)
    return { page: read(pageFile), own: Object.fromEntries(own), libraries: readLibraries() }
  }))
