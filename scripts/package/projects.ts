/**
 * Creates user projects: empty and without a lock file, with the package installed from a tarball, a git URL or a
 * directory, with or without their own `effect`. All projects share one cluster.
 */
import { cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import packageJson from "../../package.json" with { type: "json" }
import { type Run, runIn } from "./Command.ts"
import { importAll, matchesOutput, type Nodes, programsOf, promisePrograms, tsconfig, type Use } from "./programs.ts"

const root = join(import.meta.dirname, "../..")
/** The TypeScript of this repository. */
export const tsc = join(root, "node_modules/typescript/bin/tsc")

export interface Project {
  readonly directory: string
  readonly run: Run
}

/** Installs these packages into a new project. */
export const install = (directory: string, ...packages: ReadonlyArray<string>): Project => {
  mkdirSync(directory)
  writeFileSync(join(directory, "package.json"), JSON.stringify({ private: true, type: "module" }))
  const run = runIn(directory)
  run("npm", "install", "--no-audit", "--no-fund", ...packages)
  return { directory, run }
}

/** Checks that the package installs no dependencies. */
export const assertNoDependencies = ({ directory }: Project): void => {
  const installed = readdirSync(join(directory, "node_modules")).filter((name) => !name.startsWith("."))
  if (installed.join() !== "holdfast") throw new Error(`the package installs dependencies: ${installed.join(", ")}`)
}

/** Checks that importing the Effect entry without `effect` 4 suggests `holdfast/promise`. */
export const assertImportHint = ({ run }: Project): void => {
  const output = run("node", "-e", `import("holdfast").catch(({ message }) => console.log(message))`)
  if (!output.includes("else-import-holdfast/promise")) throw new Error(`unexpected error without effect 4: ${output}`)
}

/** Exercises the CLI, and the entries that need no `effect` through both `import` and `require`. */
export const useAlone = ({ directory, run }: Project, nodes: Nodes): void => {
  const holdfast = join("node_modules/.bin/holdfast")
  const output = run(holdfast, "run", "package", "--nodes", nodes.rpc.join(), "--", "echo", "under the lock")
  if (output !== "under the lock\n") throw new Error(`holdfast run printed: ${output}`)
  run(holdfast, "status", "--nodes", nodes.rpc.join())
  const loaded = run("node", "--input-type=commonjs", "-p", `typeof require("holdfast/promise").createClient`)
  if (loaded !== "function\n") throw new Error(`require returned ${loaded}`)
  const compilerOptions = { ...tsconfig.compilerOptions, lib: ["es2022", "esnext.disposable", "dom"], types: [] }
  // With an incompatible `effect` installed, the declarations of `holdfast/fencing` need `skipLibCheck`.
  const hasEffect = existsSync(join(directory, "node_modules/effect"))
  const uses = promisePrograms(root, nodes).filter(({ name }) => name !== "fencing" || !hasEffect)
  use({ directory, run }, uses, [], { ...compilerOptions, skipLibCheck: false })
}

/** Exercises the Effect and Promise APIs, and every example of the API reference. */
export const useWithEffect = (project: Project, nodes: Nodes): void => {
  const imported = project.run("node", "-e", importAll)
  if (imported !== "true\n") throw new Error(`an entry point exports nothing: ${imported}`)
  const uses = programsOf(root, nodes)
  use(project, uses.run, uses.extra, tsconfig.compilerOptions)
}

const use = (
  { directory, run }: Project,
  uses: ReadonlyArray<Use>,
  extra: ReadonlyArray<Use>,
  compilerOptions: object
): void => {
  writeFileSync(join(directory, "tsconfig.json"), JSON.stringify({ ...tsconfig, compilerOptions }))
  for (const { code, name } of [...uses, ...extra]) writeFileSync(join(directory, `${name}.ts`), code)
  run("node", tsc)
  for (const { name, ...use } of uses) {
    const output = run("node", join("out", `${name}.js`))
    if (!matchesOutput({ name, ...use }, output)) {
      throw new Error(`${name} should print: ${use.expected}\nIt printed: ${output}`)
    }
  }
}

/** The oldest `effect` 4 that the package allows. */
export const effectOldest = `effect@${/\^(4\.\S+)/.exec(packageJson.peerDependencies.effect)?.[1]}`

/** Creates a git repository from the work tree, including uncommitted files. */
export const repositoryOf = (directory: string): string => {
  mkdirSync(directory)
  const files = runIn(root)("git", "ls-files", "--cached", "--others", "--exclude-standard", "-z").split("\0")
  for (const file of files.filter((name) => name !== "")) {
    mkdirSync(dirname(join(directory, file)), { recursive: true })
    cpSync(join(root, file), join(directory, file), { verbatimSymlinks: true })
  }
  const git = runIn(directory)
  git("git", "init", "--quiet")
  git("git", "add", "--all")
  git("git", "-c", "user.name=check", "-c", "user.email=check@localhost", "commit", "--quiet", "--message", "All")
  return `git+file://${directory}`
}
