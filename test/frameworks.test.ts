/** Checks that `docs/develop/frameworks.md` shows the applications that `npm run check -- recipes` runs. */
import { assert, describe, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { blocksOf } from "./system/manual/Pages.ts"

const read = (path: string) => readFileSync(join(import.meta.dirname, "../examples/frameworks", path), "utf8")

/** The first line of a block names its file, and replaces the file's header. */
const recipes = blocksOf("develop/frameworks", "ts").map((block) => ({
  block,
  path: block.slice("// ".length, block.indexOf("\n"))
}))

describe("docs/develop/frameworks.md", () => {
  it.each(recipes)("shows $path unchanged", ({ block, path }) => {
    assert.strictEqual(block, read(path).replace(/^.*/, `// ${path}`))
  })

  it("the lock file of the applications names no registry", () => {
    assert.notInclude(read("package-lock.json"), `"resolved"`)
  })
})
