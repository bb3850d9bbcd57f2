/**
 * Checks that everything the documents refer to exists: linked files and headings, and each function and test that
 * `docs/internals/raft.md` names for a rule of the paper. Only a reader can check that a reference is the right one.
 */
import { assert, describe, it } from "@effect/vitest"
import { existsSync, globSync, readdirSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { generatedPages } from "../scripts/manual/pages.ts"
import { routesOf } from "../scripts/manual/routes.ts"

const root = join(import.meta.dirname, "..")
const read = (path: string) => readFileSync(join(root, path), "utf8")

/** Returns the cells of each row of all Markdown tables in a text, without the header rows. */
const rowsOf = (text: string): ReadonlyArray<ReadonlyArray<string>> =>
  text.split("\n")
    .filter((line) => line.startsWith("| ") && !/^\| (rule|---) \|/.test(line))
    .map((line) => line.split(" | ").map((cell) => cell.replaceAll(/^\| | \|$/g, "")))

const quoted = /`([^`]+)`/g
const namesIn = (cell: string) => [...cell.matchAll(quoted)].map(([, name]) => name ?? "")

/**
 * Returns the functions in a table cell that do not exist. They are looked up in `src/raft` and in any folder that the
 * cell names.
 */
const missingFunctions = (cell: string): ReadonlyArray<string> => {
  const folders = namesIn(cell).filter((name) => name.startsWith("src/"))
  return namesIn(cell).filter((name) => !name.startsWith("src/")).filter((name) => {
    const [module, member] = name.split(".")
    const files = [...folders, "src/raft"].flatMap((folder) => globSync(`${folder}/**/${module}.ts`, { cwd: root }))
    const declares = new RegExp(`^export (const|class|function|interface|type) ${member}\\b|^const ${member}\\b`, "m")
    return !files.some((file) => member === undefined || declares.test(read(file)))
  })
}

const fileOf = (name: string): string | undefined =>
  [name, `test/raft/${name}`, `test/raft/${name}.test.ts`, `src/sim/invariants/${name}.ts`]
    .find((path) => existsSync(join(root, path)))

/** Whether a transcript exists. A prefix of its file name is enough. */
const isTranscript = (name: string): boolean => {
  const start = name.replace(/^interaction\//, "").replace("…", "")
  return name.startsWith("interaction/") &&
    readdirSync(join(root, "test/raft/interaction")).some((file) => file.startsWith(start))
}

/** Returns the test files in a table cell that do not exist. */
const missingTests = (cell: string): ReadonlyArray<string> =>
  namesIn(cell).filter((name) => fileOf(name) === undefined && !isTranscript(name))

const rules = rowsOf(read("docs/internals/raft.md"))

describe("docs/internals/raft.md", () => {
  it("docs/internals/raft.md names an existing function and test for each rule", () => {
    assert.isAbove(rules.length, 50)
    for (const [rule = "", functions = "", tests = ""] of rules) {
      const missing = [...missingFunctions(functions), ...missingTests(tests)]
      assert.deepStrictEqual({ rule, missing }, { rule, missing: [] })
      const isProven = rule.startsWith("§5.4.3") || (namesIn(functions).length > 0 && namesIn(tests).length > 0)
      assert.isTrue(isProven, `no function or no test: ${rule}`)
    }
  })

  it("the check of docs/internals/raft.md detects missing functions and files", () => {
    assert.deepStrictEqual(missingFunctions("`Election.campaign`, `Election.nobody`, `Nowhere`"), [
      "Election.nobody",
      "Nowhere"
    ])
    assert.deepStrictEqual(missingFunctions("`Role.run` (`src/node`)"), [])
    assert.deepStrictEqual(missingTests("`durability`; `interaction/wiped-disk-…`; `paper/Nowhere`"), ["paper/Nowhere"])
  })
})

describe("docs/develop/http-client.md", () => {
  it.each(globSync("examples/other-languages/*", { cwd: root }))("links to %s", (example) => {
    assert.include(read("docs/develop/http-client.md"), `](../../${example})`)
  })
})

describe("Every document", () => {
  const patterns = ["*.md", "docs/**/*.md", "{bench,clients,deploy,examples,scripts,src,test/sim}/**/README.md"]
  const documents = globSync(patterns, { cwd: root }).filter((document) => !document.includes("/."))

  it.each(documents)("%s links only to files that exist", (document) => {
    const links = [...read(document).matchAll(/\]\(([^)#\s]+)(?:#[^)]*)?\)/g)].map(([, link]) => link ?? "")
    const missing = links.filter((link) => !/^[a-z]+:/.test(link) && !existsSync(join(root, dirname(document), link)))
    assert.deepStrictEqual(missing, [])
  })

  it.each(documents)("%s links only to headings that exist", (document) => {
    const links = [...read(document).matchAll(/\]\(([^)#\s]*)#([^)]+)\)/g)]
    const missing = links.filter(([, file = "", anchor = ""]) =>
      !/^[a-z]+:/.test(file) &&
      !anchorsOf(read(file === "" ? document : join(dirname(document), file))).includes(anchor)
    )
    assert.deepStrictEqual(missing.map(([link]) => link), [])
  })

  it.each(documents)("%s names only test files that exist", (document) => {
    assert.deepStrictEqual(missingTestFiles(read(document)), [])
  })

  it.each(documents)("%s names only npm scripts that exist", (document) => {
    const { scripts } = JSON.parse(read("package.json"))
    const named = [...read(document).matchAll(/\bnpm run (?:--silent )?([a-z][\w:-]*)/g)].map(([, name = ""]) => name)
    assert.deepStrictEqual(named.filter((name) => !(name in scripts)), [])
  })

  it("the check for test files detects a missing file", () => {
    assert.deepStrictEqual(missingTestFiles("`cluster/Members.test.ts` and `node/Nowhere.test.ts`"), [
      "node/Nowhere.test.ts"
    ])
  })
})

/** Returns the anchors that GitHub generates for a document's headings. */
const anchorsOf = (text: string): ReadonlyArray<string> =>
  [...text.matchAll(/^#+ (.+)$/gm)].map(([, heading = ""]) =>
    heading.toLowerCase().replaceAll(/[^\p{L}\p{N}\s_-]/gu, "").replaceAll(" ", "-")
  )

const missingTestFiles = (text: string): ReadonlyArray<string> =>
  namesIn(text).filter((name) => /^[\w./]+\.test\.ts$/.test(name))
    .filter((name) => !existsSync(join(root, name)) && globSync(`test/**/${name}`, { cwd: root }).length === 0)

it.each(Object.entries(generatedPages))("%s matches the output of `npm run docs:reference`", async (path, generate) => {
  assert.strictEqual(read(path), await generate(root), "regenerate it with: npm run docs:reference")
})

it("the table of routes marks a field as optional unless every variant of the body requires it", () => {
  const schemas = { Named: { properties: { name: {}, session: {} }, required: ["name", "session"] } }
  const implicit = { properties: { name: {}, ttlMs: {} }, required: ["name"] }
  const schema = { anyOf: [{ $ref: "#/components/schemas/Named" }, implicit] }
  const parameters = [{ name: "id", in: "path", required: true }, { name: "now", in: "query" }]
  const post = { summary: "Acquire", parameters, requestBody: { content: { "application/json": { schema } } } }
  assert.deepStrictEqual(routesOf({ paths: { "/a/{id}": { post } }, components: { schemas } }), [
    ["`POST /a/{id}`", "Acquire", "`now?`, `name`, `session?`, `ttlMs?`"]
  ])
})

it.each([
  [["name", "now"], ["`GET /locks/{name}` or `/lock`"]],
  [["name"], ["`GET /locks/{name}`", "`GET /lock`"]]
])("the table of routes merges two routes only if they differ in the name alone: %j", (fields, requests) => {
  const route = (names: Array<string>) => ({
    get: { summary: "Read", parameters: names.map((name) => ({ name, in: "query", required: true })) }
  })
  const paths = { "/locks/{name}": route(["now"]), "/lock": route(fields) }
  assert.deepStrictEqual(routesOf({ paths, components: { schemas: {} } }).map(([request]) => request), requests)
})
