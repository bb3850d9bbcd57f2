/**
 * Checks that every public export has a description and an example, and that its fields and methods are documented.
 * `npm run check -- package` compiles and runs the examples.
 */
import { assert, describe, it } from "@effect/vitest"
import { join } from "node:path"
import { codeIn } from "../scripts/reference/examples.ts"
import { entries, type PublicName, publicNamesOf } from "../scripts/reference/PublicName.ts"

const names = publicNamesOf(join(import.meta.dirname, ".."))

/** Lists the missing documentation of an export. Fields named `message` or `detail` are self-explanatory. */
const missing = ({ comment, members, name }: PublicName): ReadonlyArray<string> => {
  const examples = codeIn(comment)
  const uses = new RegExp(`\\b${name}\\b`)
  const silent = members.filter((member) =>
    member.comment === "" && !/^(_tag|message|detail|with\w+)$/.test(member.name)
  )
  return [
    ...(comment.split("@example")[0]?.trim() === "" ? ["what it is"] : []),
    ...(examples.length === 0 ? ["an example"] : []),
    ...(examples.some((code) => uses.test(code) && code.includes("from \"holdfast"))
      ? []
      : ["its name in its example"]),
    ...silent.map((member) => `what ${member.name} is`)
  ]
}

describe("The API reference", () => {
  it("the API reference covers every entry point", () => {
    for (const entry of Object.keys(entries)) assert.isNotEmpty(names.filter((name) => name.entry === entry), entry)
    for (const name of ["LockClient", "createClient", "TestCluster", "makeFence"]) {
      assert.isTrue(names.some((one) => one.name === name), name)
    }
    const lock = names.find(({ entry, name }) => entry === "holdfast/promise" && name === "Lock")
    assert.includeMembers(lock!.members.map(({ name }) => name), ["token", "release"])
  })

  it("every export has a description and an example, and every member has a description", () => {
    const found = names.map((one) => ({ name: `${one.entry}: ${one.name}`, missing: missing(one) }))
    assert.deepStrictEqual(found.filter(({ missing }) => missing.length > 0), [])
  })

  it("the reference check detects missing descriptions and examples", () => {
    const bare = { entry: "holdfast", path: "src/index.ts", members: [] }
    const example = (code: string) => `What it is.\n\n@example\n\`\`\`ts\n${code}\n\`\`\``
    assert.deepStrictEqual(missing({ ...bare, name: "Lock", comment: "" }), [
      "what it is",
      "an example",
      "its name in its example"
    ])
    const other = example("import { Other } from \"holdfast\"")
    assert.deepStrictEqual(missing({ ...bare, name: "Lock", comment: other }), ["its name in its example"])
    const good = example("import { type Lock } from \"holdfast\"")
    const token = { name: "token", comment: "", type: "" }
    assert.deepStrictEqual(missing({ ...bare, name: "Lock", comment: good, members: [token] }), ["what token is"])
  })
})
