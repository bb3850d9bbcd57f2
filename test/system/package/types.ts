/**
 * Checks that TypeScript 5 and 7 find the declarations with each common `module` setting, and therefore each resolution
 * mode. Missing types would become `any`, which the `@ts-expect-error` lines detect.
 */
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { type Project, tsc } from "./projects.ts"

/** The `module` settings to test. With `commonjs`, TypeScript 5 ignores `exports` and looks for files. */
const modules = ["commonjs", "node16", "node18", "nodenext", "preserve"]

const options = { noEmit: true, strict: true, target: "es2022", lib: ["es2022", "dom"], types: [] }

const promises = `
  import { createClient, type Lock } from "holdfast/promise"
  import { createTestCluster, type TestClient } from "holdfast/promise/testing"
  import { makeFence, withFence } from "holdfast/fencing"
  export const lock: Promise<Lock> = createClient({ nodes: [] }).then((client) => client.acquire("a"))
  // @ts-expect-error: it is a promise
  export const client: number = createClient({ nodes: [] })
  export const tested: Promise<TestClient> = createTestCluster().createClient({ label: "a" })
  // @ts-expect-error: it is a cluster
  export const cluster: number = createTestCluster()
  // @ts-expect-error: the work returns a number
  export const entered: Promise<string> = withFence(makeFence(), "a", 1, () => 7)
`

const effects = `
  import { createClient, LockClient } from "holdfast"
  import { TestCluster } from "holdfast/testing"
  // @ts-expect-error: it is a promise
  export const client: number = createClient({ nodes: [] })
  // @ts-expect-error: it is a layer
  export const locks: number = LockClient.layerRpc({ nodes: [] })
  // @ts-expect-error: it is a layer
  export const cluster: number = TestCluster.layer()
`

const typescript5 = "node_modules/typescript/bin/tsc"

/** Compiles a Promise API program in a project without `effect`, with all declarations checked. */
export const assertPromisesCompile = Effect.fnUntraced(function*(project: Project) {
  const files = { "types.cts": promises, "types.mts": promises }
  for (const compiler of [typescript5, tsc]) yield* compile(project, compiler, files, modules, options)
})

/** Compiles an Effect program with TypeScript 5. `effect` ships only ES modules, and needs `skipLibCheck`. */
export const assertEffectsCompile = (project: Project, { directory }: Project) =>
  compile(project, join(directory, typescript5), { "types.mts": effects }, ["node16"], {
    ...options,
    skipLibCheck: true
  })

const compile = Effect.fnUntraced(function*(
  { directory, run }: Project,
  compiler: string,
  files: Readonly<Record<string, string>>,
  modules: ReadonlyArray<string>,
  compilerOptions: object
) {
  const config = { compilerOptions, files: Object.keys(files) }
  for (const [name, code] of Object.entries(files)) writeFileSync(join(directory, name), code)
  writeFileSync(join(directory, "tsconfig.types.json"), JSON.stringify(config))
  for (const module of modules) yield* run("node", compiler, "-p", "tsconfig.types.json", "--module", module)
})
