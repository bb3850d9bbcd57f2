/** Tests the published names of a release, and the edits that apply them. */
import { assert, describe, it } from "@effect/vitest"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { root } from "../../../scripts/packages/tools.ts"
import { artifacts } from "../../../scripts/release/artifacts.ts"
import { coordinatesOf } from "../../../scripts/release/Coordinates.ts"
import * as Edits from "../../../scripts/release/edits.ts"

describe("coordinatesOf", () => {
  it.each(["", "/", ".git"])("derives GitHub's namespaces from an address with the suffix '%s'", (suffix) => {
    assert.deepStrictEqual(coordinatesOf(`https://github.com/OWNER/Name${suffix}`, "1.2.3"), {
      version: "1.2.3",
      url: "https://github.com/OWNER/Name",
      files: "https://github.com/OWNER/Name/blob/v1.2.3",
      goModule: "github.com/OWNER/Name/clients/go",
      mavenGroup: "io.github.owner",
      image: "ghcr.io/owner/name",
      charts: "oci://ghcr.io/owner/charts"
    })
  })

  it.each([
    "git@example.com:owner/name",
    "https://example.com/owner",
    "https://example.com/owner/name/tree",
    "https://user:password@example.com/owner/name",
    "https://example.com/owner/$&"
  ])("rejects %s", (address) => assert.isNull(coordinatesOf(address, "1.2.3")))
})

describe("The edits of a release", () => {
  const coordinates = coordinatesOf("https://example.com/owner/name", "1.2.3")!

  it("all match the current sources", () => {
    assert.isNotEmpty(Edits.editedFiles(root, artifacts.flatMap(({ edits }) => edits(coordinates))))
  })

  it("leave no page of the npm package that installs from a clone", () => {
    const edited = Edits.editedFiles(root, Edits.npm(coordinates))
    const pages = globSync("{README.md,docs/{start,develop,operate}/*.md,clients/{go,java}/{,*/}README.md}", {
      cwd: root
    })
    const fromClone = /\.\.\/holdfast\b|holdfast-\S+\.tgz|npm pack &&|go mod edit|mvn install|your clone/
    const textOf = (page: string) => readFileSync(join(root, page), "utf8")
    assert.isAbove(pages.filter((page) => fromClone.test(textOf(page))).length, 5)
    assert.deepStrictEqual(pages.filter((page) => fromClone.test(edited.get(page) ?? textOf(page))), [])
  })

  it("give the Go examples the published import path", () => {
    const edited = Edits.editedFiles(root, Edits.npm(coordinates))
    const programs = globSync("examples/*/*.go", { cwd: root })
    assert.isNotEmpty(programs)
    for (const path of programs) assert.include(edited.get(path), `\t"${coordinates.goModule}"\n`)
  })

  it("fail if a pattern matches no file", () => {
    const edits = Edits.go(coordinates)
    assert.throws(() => Edits.editedFiles(root, [...edits, ...edits]), /go\.mod does not contain/)
  })

  it("change Go's imports, and no other string", () => {
    const sourceWith = (module: string) =>
      `import "${module}"\nimport (\n\t"${module}"\n\tm "${module}/internal/memory"\n)\n\treturn "holdfast"\n`
    const edited = Edits.go(coordinates).reduce((text, { apply }) => apply(text, "main.go"), sourceWith("holdfast"))
    assert.strictEqual(edited, sourceWith("example.com/owner/name.git/clients/go"))
  })
})
