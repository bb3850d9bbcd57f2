/**
 * Tests the package with the oldest and the current Node, with Bun and Deno, and with three bundlers. These and the
 * test runners are installed into one project, which has no `effect`.
 */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import type { Nodes } from "./programs.ts"
import type { Project } from "./projects.ts"

/** Each Node build is published as a platform-specific npm package. */
const nodeOf = (name: string, version: string) => `${name}@npm:node-${process.platform}-${process.arch}@${version}`

export const tools = [
  nodeOf("oldest", "26.0.0"),
  "bun@1",
  "deno@2",
  "esbuild@0.28",
  "rollup@5",
  "@rollup/plugin-node-resolve@16",
  "vite@8",
  "typescript@5.9",
  "jest@30",
  "vitest@5"
]

export const oldestNode = "node_modules/oldest/bin/node"

const runtimes: ReadonlyArray<readonly [command: string, ...args: ReadonlyArray<string>]> = [
  [oldestNode],
  ["node"],
  ["node_modules/.bin/bun"],
  ["node_modules/.bin/deno", "run", "--allow-all"]
]

/**
 * The body of a test program, which prints a token from a lock over RPC. Its second client has no `fetch` and must
 * therefore stream. That client is idle and is never closed, which must not keep the program from exiting. The
 * work then blocks the event loop for longer than the TTL, so it needs the renewal thread.
 */
const work = ({ http, rpc }: Nodes) => `
  globalThis.fetch = () => Promise.reject(new Error("the client has used plain HTTP"))
  createClient({ nodes: ${JSON.stringify(rpc)} }).then(async (client) => {
    const reader = await createClient({ nodes: ["http://${http[0]}"] })
    const name = "elsewhere/" + process.pid
    await client.withLock(name, { ttl: 10_000 }, async () => {
      console.log("token", (await reader.get(name)).lastToken)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10_000)
    })
    await client.close()
  })
`

const writePrograms = ({ directory }: Project, nodes: Nodes): void => {
  writeFileSync(join(directory, "module.mjs"), `import { createClient } from "holdfast/promise"${work(nodes)}`)
  writeFileSync(join(directory, "common.cjs"), `const { createClient } = require("holdfast/promise")${work(nodes)}`)
}

/** Loads the package with both `import` and `require` on each runtime. */
export const assertRunsOnRuntimes = Effect.fnUntraced(function*(project: Project, nodes: Nodes) {
  writePrograms(project, nodes)
  const runs = runtimes.flatMap(([command, ...args]) =>
    ["module.mjs", "common.cjs"].map((file) => expectToken(project, command, ...args, file))
  )
  yield* Effect.all(runs, { concurrency: 5 })
})

const expectToken = Effect.fnUntraced(function*({ run }: Project, command: string, ...args: ReadonlyArray<string>) {
  const output = yield* run(command, ...args)
  assert.match(output, /^token \d+\n$/, [command, ...args].join(" "))
})

const endings = { es: "mjs", cjs: "cjs" } as const

/** Bundles a program as ES modules and as CommonJS, and runs the bundles. */
export const assertBundlesRun = Effect.fnUntraced(function*(project: Project, nodes: Nodes) {
  writePrograms(project, nodes)
  writeFileSync(join(project.directory, "vite.config.mjs"), viteConfig)
  for (const format of ["es", "cjs"] as const) {
    const ending = endings[format]
    const names = ["--entryFileNames", `[name].${ending}`, "--chunkFileNames", `[name].${ending}`]
    const { run } = project
    const bin = (name: string) => `node_modules/.bin/${name}`
    const esbuild = ["--bundle", "--platform=node", `--format=${format === "es" ? "esm" : format}`, "--log-level=error"]
    yield* run(bin("esbuild"), "module.mjs", ...esbuild, `--outfile=esbuild/module.${ending}`)
    yield* run(bin("rollup"), "module.mjs", "--silent", "-p", "node-resolve", "-f", format, "-d", "rollup", ...names)
    yield* run(bin("vite"), "build", "--logLevel=error", "--mode", format, "--ssr", "module.mjs")
    const runs = ["esbuild", "rollup", "vite"].map((tool) => expectToken(project, "node", `${tool}/module.${ending}`))
    yield* Effect.all(runs, { concurrency: "unbounded" })
  }
})

/** A Vite configuration whose mode selects the format. Vite does not bundle server dependencies by default. */
const viteConfig = `
  const endings = ${JSON.stringify(endings)}
  export default ({ mode: format }) => {
    const name = "[name]." + endings[format]
    const output = { format, entryFileNames: name, chunkFileNames: name }
    return { ssr: { noExternal: true }, build: { outDir: "vite", emptyOutDir: false, rolldownOptions: { output } } }
  }
`
