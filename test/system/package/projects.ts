/**
 * Creates user projects: empty and without a lock file, with the package installed from a tarball, a git URL or a
 * directory, with or without their own `effect`. All projects share one cluster.
 */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { cpSync, existsSync, mkdirSync, writeFileSync } from "node:fs"
import { delimiter, dirname, join, resolve } from "node:path"
import packageJson from "../../../package.json" with { type: "json" }
import { runIn } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import * as Options from "../Options.ts"
import { importAll, matchesOutput, type Nodes, programsOf, promisePrograms, tsconfig, type Use } from "./programs.ts"

const root = join(import.meta.dirname, "../../..")
/** The TypeScript of this repository. */
export const tsc = join(root, "node_modules/typescript/bin/tsc")

/** The Node of the user projects. The build uses the repository's Node. */
export const nodeBinary = resolve(Options.string("node", process.execPath))

export interface Project {
  readonly directory: string
  readonly run: ReturnType<typeof runIn>
}

/** Installs these packages into a new project. */
export const install = Effect.fnUntraced(function*(...packages: ReadonlyArray<string>) {
  const directory = yield* tempDir
  writeFileSync(join(directory, "package.json"), JSON.stringify({ private: true, type: "module" }))
  // Vitest sets NODE_ENV, which a user's shell does not.
  const run = runIn(directory, { PATH: dirname(nodeBinary) + delimiter + process.env["PATH"], NODE_ENV: undefined })
  yield* run("npm", "install", "--no-audit", "--no-fund", ...packages)
  return { directory, run } satisfies Project
})

/** Checks that importing the Effect entry without `effect` 4 suggests `holdfast/promise`. */
export const assertImportHint = Effect.fnUntraced(function*({ run }: Project) {
  const output = yield* run("node", "-e", `import("holdfast").catch(({ message }) => console.log(message))`)
  assert.include(output, "else-import-holdfast/promise")
})

/** Exercises the CLI, and the entries that need no `effect` through both `import` and `require`. */
export const assertWorksAlone = Effect.fnUntraced(function*({ directory, run }: Project, nodes: Nodes) {
  const holdfast = join("node_modules/.bin/holdfast")
  const output = yield* run(holdfast, "run", "package", "--nodes", nodes.rpc.join(), "--", "echo", "under the lock")
  assert.strictEqual(output, "under the lock\n")
  yield* run(holdfast, "status", "--nodes", nodes.rpc.join())
  const loaded = yield* run("node", "--input-type=commonjs", "-p", `typeof require("holdfast/promise").createClient`)
  assert.strictEqual(loaded, "function\n")
  const compilerOptions = { ...tsconfig.compilerOptions, lib: ["es2022", "esnext.disposable", "dom"], types: [] }
  // With an incompatible `effect` installed, the declarations of `holdfast/fencing` need `skipLibCheck`.
  const hasEffect = existsSync(join(directory, "node_modules/effect"))
  const uses = promisePrograms(root, nodes).filter(({ name }) => name !== "fencing" || !hasEffect)
  yield* use({ directory, run }, uses, [], { ...compilerOptions, skipLibCheck: false })
})

/** Exercises the Effect and Promise APIs, and every example of the API reference. */
export const assertWorksWithEffect = Effect.fnUntraced(function*(project: Project, nodes: Nodes) {
  const imported = yield* project.run("node", "-e", importAll)
  assert.strictEqual(imported, "true\n", "every entry point exports something")
  const uses = programsOf(root, nodes)
  yield* use(project, uses.run, uses.extra, tsconfig.compilerOptions)
})

const use = Effect.fnUntraced(function*(
  { directory, run }: Project,
  uses: ReadonlyArray<Use>,
  extra: ReadonlyArray<Use>,
  compilerOptions: object
) {
  writeFileSync(join(directory, "tsconfig.json"), JSON.stringify({ ...tsconfig, compilerOptions }))
  for (const { code, name } of [...uses, ...extra]) writeFileSync(join(directory, `${name}.ts`), code)
  yield* run("node", tsc)
  for (const { name, ...use } of uses) {
    const output = yield* run("node", join("out", `${name}.js`))
    assert.isTrue(
      matchesOutput({ name, ...use }, output),
      `${name} should print: ${use.expected}\nIt printed: ${output}`
    )
  }
})

/** The oldest `effect` 4 that the package allows. */
export const effectOldest = `effect@${/\^(4\.\S+)/.exec(packageJson.peerDependencies.effect)?.[1]}`

/** Creates a git repository from the work tree, including uncommitted files. */
export const repository = Effect.gen(function*() {
  const directory = yield* tempDir
  const files = (yield* runIn(root)("git", "ls-files", "--cached", "--others", "--exclude-standard", "-z")).split("\0")
  for (const file of files.filter((name) => name !== "")) {
    mkdirSync(dirname(join(directory, file)), { recursive: true })
    cpSync(join(root, file), join(directory, file), { verbatimSymlinks: true })
  }
  const git = runIn(directory)
  yield* git("git", "init", "--quiet")
  yield* git("git", "add", "--all")
  yield* git(
    "git",
    "-c",
    "user.name=check",
    "-c",
    "user.email=check@localhost",
    "commit",
    "--quiet",
    "--message",
    "All"
  )
  return `git+file://${directory}`
})
