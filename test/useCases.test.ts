/** Checks that the pages of the use cases show and link the programs that the system tests run. */
import { assert, describe, it } from "@effect/vitest"
import { readFileSync } from "node:fs"
import { join, relative } from "node:path"
import { blocksOf, docs } from "./system/manual/Pages.ts"
import { filesOf, useCases } from "./system/manual/Programs.ts"

describe.each(useCases)("docs/develop/%s.md", (folder) => {
  const files = filesOf("*").filter((file) => file.includes(`/examples/${folder}/`))

  it("shows each TypeScript and shell program unchanged, without its header", () => {
    const blocks = ["ts", "sh"].flatMap((language) => blocksOf(`develop/${folder}`, language))
    const shown = files.filter((file) => /(?<!-effect)\.(ts|sh)$/.test(file))
    assert.isNotEmpty(shown)
    assert.includeMembers(blocks, shown.map((file) => readFileSync(file, "utf8").replace(/^(\/\*\*|#) .*\n/m, "")))
  })

  it("links to each program", () => {
    const page = readFileSync(join(docs, `develop/${folder}.md`), "utf8")
    for (const file of files) assert.include(page, `](${relative(join(docs, "develop"), file)})`)
  })
})
