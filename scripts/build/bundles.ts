/**
 * Bundles the package's JavaScript.
 *
 * - `dist/effect/own/`: the CLI, the server, `holdfast/promise` with its testing entry, and `holdfast/fencing` for
 *   programs without `effect`. These bundles are self-contained, with the tested dependency versions.
 *   `holdfast/promise` is built twice: as CommonJS for `require`, and as ES modules for `import` and for bundlers.
 * - `dist/effect/shared/`: the entries for Effect programs. They import the program's own `effect`, but only its
 *   stable API.
 */
import { join } from "node:path"
import { type OutputChunk, type Plugin, rolldown } from "rolldown"
import { asciiOnly } from "./asciiOnly.ts"
import { builtinHttp } from "./builtinHttp.ts"
import { builtinsOfWs } from "./builtinsOfWs.ts"
import { builtinsWithoutFacade } from "./builtinsWithoutFacade.ts"
import { effectStartup } from "./effectStartup.ts"
import { externalizeStable } from "./externalizeStable.ts"
import { inlineAssets } from "./inlineAssets.ts"
import { inlineThread } from "./inlineThread.ts"

const root = join(import.meta.dirname, "../..")

const promises = { promise: "src/promise.ts", "promise-testing": "src/promise/testing.ts" }

/** Returns the chunks. They are three directories deep, like the sources that locate `bin/` by a relative path. */
export const writeBundles = async (dist = join(root, "dist")): Promise<ReadonlyArray<OutputChunk>> => {
  const own = { cli: "src/cli/main.ts", ...promises, fencing: "src/fencing.ts" }
  const shared = { index: "src/index.ts", testing: "src/testing.ts", fencing: "src/fencing.ts" }
  return [
    ...await write("cjs", own, join(dist, "effect/own"), inlineAssets(root)),
    ...await writeThreads(dist),
    ...await writeLibrary(dist),
    ...await write(
      "esm",
      shared,
      join(dist, "effect/shared"),
      externalizeStable(join(root, "node_modules/effect"))
    )
  ]
}

/** Writes only the CLI, into a directory that is laid out like the package. */
export const writeCommand = async (packageDirectory: string): Promise<ReadonlyArray<OutputChunk>> => [
  ...await write("cjs", { cli: "src/cli/main.ts" }, join(packageDirectory, "dist/effect/own"), inlineAssets(root)),
  ...await writeThreads(join(packageDirectory, "dist"))
]

/** Writes only the ES modules of `holdfast/promise`. */
export const writeLibrary = (dist: string): Promise<ReadonlyArray<OutputChunk>> =>
  write("esm", promises, join(dist, "effect/own"), inlineAssets(root))

/** The threads share no chunk with the CLI or each other. */
const writeThreads = async (dist: string): Promise<ReadonlyArray<OutputChunk>> => {
  const [directory, plugin] = [join(dist, "effect/own"), inlineAssets(root)]
  const logThread = await write("cjs", { "log-thread": "src/storage/log/thread/main.ts" }, directory, plugin)
  if (logThread.some(({ moduleIds }) => moduleIds.some((id) => id.startsWith(join(root, "node_modules"))))) {
    throw new Error("The log thread must not import a package, because every node would keep a second copy in memory")
  }
  return [
    ...logThread,
    ...await write("cjs", { "log-verifier": "src/storage/log/verifier/main.ts" }, directory, plugin)
  ]
}

const write = async (
  format: "cjs" | "esm",
  input: Record<string, string>,
  directory: string,
  plugin: Plugin
) => {
  const bundle = await rolldown({
    cwd: root,
    input,
    platform: "node",
    tsconfig: false,
    plugins: [
      builtinHttp,
      builtinsOfWs,
      format === "esm" && builtinsWithoutFacade,
      effectStartup,
      inlineThread(root),
      asciiOnly,
      plugin
    ],
    // Effect keeps its property names in constants, and V8 looks up a literal name much faster than a computed one.
    optimization: { inlineConst: { mode: "all", pass: 3 } },
    // Only bundlers for browsers define this.
    transform: { define: { "import.meta.env": "undefined" } }
  })
  const extension = format === "cjs" ? "cjs" : "js"
  const { output } = await bundle.write({
    dir: directory,
    format,
    entryFileNames: `[name].${extension}`,
    chunkFileNames: `[name]-[hash].${extension}`,
    // Not minified, because Node prints the source line of an uncaught error.
    comments: { legal: false, jsdoc: false },
    sourcemap: true,
    sourcemapExcludeSources: true
  })
  const chunks = output.filter((file) => file.type === "chunk")
  const unpatched = chunks.find(({ code }) => code.includes("createRequire"))
  if (unpatched !== undefined) {
    throw new Error(`${unpatched.fileName} calls createRequire. Check that builtinHttp and builtinsOfWs still match.`)
  }
  return chunks
}
