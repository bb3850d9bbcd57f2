/**
 * The package as users receive it: packed, then unpacked into an empty project. `npm run check -- package` goes
 * further: it installs the package with npm, and compiles and runs the documented examples.
 */
import { assert, layer } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { existsSync, globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { version } from "../../../src/config/ReleaseVersion.ts"
import { outputOf } from "../../support/Process.ts"
import { tempDir } from "../../support/TestCluster.ts"
import { importAll } from "../../system/package/programs.ts"
import { followTutorial } from "./Tutorial.ts"

const root = join(import.meta.dirname, "../../..")

/** Runs a program to completion. */
const run = (command: string, args: ReadonlyArray<string>, cwd: string) =>
  Effect.orDie(outputOf([command, ...args], { cwd }))

class Project extends Context.Service<Project, { readonly directory: string }>()("test/scenarios/e2e/Project") {
  static readonly layer = Layer.effect(
    Project,
    Effect.gen(function*() {
      const directory = yield* tempDir
      yield* run("npm", ["pack", "--silent", "--pack-destination", directory], root)
      const modules = join(directory, "node_modules")
      mkdirSync(join(modules, "holdfast"), { recursive: true })
      const tarball = join(directory, `holdfast-${version}.tgz`)
      yield* run("tar", ["xzf", tarball, "-C", join(modules, "holdfast"), "--strip-components=1"], directory)
      symlinkSync(join(root, "node_modules/effect"), join(modules, "effect"))
      writeFileSync(join(directory, "package.json"), JSON.stringify({ type: "module" }))
      return Project.of({ directory })
    })
  )
}

layer(Project.layer, { excludeTestServices: true, timeout: 240_000 })(
  "The package in a project of its own",
  (it) => {
    it.effect("the package can be imported from `node -e`", () =>
      Effect.gen(function*() {
        const { directory } = yield* Project
        assert.strictEqual(yield* run(process.execPath, ["-e", importAll], directory), "true\n")
      }))

    it.effect("the tutorial's commands print the documented output", () =>
      Effect.gen(function*() {
        assert.strictEqual(yield* followTutorial((yield* Project).directory), 9)
      }), 300_000)

    it.effect("the published package has no install scripts, although a clone keeps `prepare`", () =>
      Effect.gen(function*() {
        const scriptsOf = (folder: string) => JSON.parse(readFileSync(join(folder, "package.json"), "utf8")).scripts
        const packed = scriptsOf(join((yield* Project).directory, "node_modules/holdfast"))
        assert.doesNotHaveAnyKeys(packed, ["preinstall", "install", "postinstall", "prepare"])
        // npm calls it for a git URL.
        assert.property(scriptsOf(root), "prepare")
      }))

    it.effect("the package includes the clients' sources, without their tests and transcripts", () =>
      Effect.gen(function*() {
        const files = globSync("**/*.*", { cwd: join((yield* Project).directory, "node_modules/holdfast/clients") })
        assert.includeMembers(files, ["go/holdfasttest/cluster.go", "java/pom.xml", "python/pyproject.toml"])
        assert.deepStrictEqual(files.filter((file) => /_test\.go$|\b(tests?|transcripts)\//.test(file)), [])
      }))

    it.effect("the package includes the licenses of its bundled dependencies", () =>
      Effect.gen(function*() {
        const licenses = readFileSync(
          join((yield* Project).directory, "node_modules/holdfast/dist/LICENSES.txt"),
          "utf8"
        )
        const names = [...licenses.matchAll(/^(\S+)(?: [\d.]+)? \((?:MIT|Apache-2.0)\)$/gm)].map(([, name]) => name)
        assert.includeMembers(names, ["effect", "@effect/platform-node", "ws", "preact", "htm", "uplot"])
      }))

    it.effect("the package includes the files that its documents link to, except for sources", () =>
      Effect.gen(function*() {
        const installed = join((yield* Project).directory, "node_modules/holdfast")
        const readme = readFileSync(join(installed, "README.md"), "utf8")
        const links = [...readme.matchAll(/(?:\]\(|src(?:set)?=")(?!https?:|#)([^)"#]+)/g)].map(([, link = ""]) => link)
        assert.include(links, "docs/develop/client.md")
        const pages = globSync("{docs,examples}/**/*.md", { cwd: installed })
        const linksOfPages = pages.flatMap((page) =>
          [...readFileSync(join(installed, page), "utf8").matchAll(/\]\((?![a-z]+:|#)([^)#]+)/g)]
            .map(([, link = ""]) => join(page, "..", link))
        )
        assert.isAbove(pages.length, 20)
        const missing = [...links, ...linksOfPages].filter((link) => !existsSync(join(installed, link)))
        // As docs/README.md says.
        assert.deepStrictEqual(missing.filter((link) => !/^(src|test|scripts|bench)\/|^compose\.yaml$/.test(link)), [])
      }))
  }
)
