/**
 * What the documents say is there is there: each file that they link to, and each function and test that
 * `docs/raft.md` names for a rule of the paper. Whether it is the right one only a reader can tell.
 */
import { assert, describe, it } from "@effect/vitest"
import { existsSync, globSync, readdirSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { settingsPage } from "../scripts/settings/page.ts"

const root = join(import.meta.dirname, "..")
const read = (path: string) => readFileSync(join(root, path), "utf8")

/** Rows of all tables of a text, without their heads; a row is its cells. */
const rowsOf = (text: string): ReadonlyArray<ReadonlyArray<string>> =>
  text.split("\n")
    .filter((line) => line.startsWith("| ") && !/^\| (rule|---) \|/.test(line))
    .map((line) => line.split(" | ").map((cell) => cell.replaceAll(/^\| | \|$/g, "")))

const quoted = /`([^`]+)`/g
const namesIn = (cell: string) => [...cell.matchAll(quoted)].map(([, name]) => name ?? "")

/** Functions stand in `src/raft`, unless a folder is named behind them. */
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

/** A transcript may be named by how it begins. */
const isTranscript = (name: string): boolean => {
  const start = name.replace(/^interaction\//, "").replace("…", "")
  return name.startsWith("interaction/") &&
    readdirSync(join(root, "test/raft/interaction")).some((file) => file.startsWith(start))
}

/** Each `file` in a cell, with the names of tests in quotes behind it. */
const missingTests = (cell: string): ReadonlyArray<string> =>
  partsOf(cell).flatMap(({ name, titles }) => {
    const file = fileOf(name)
    if (file === undefined) return isTranscript(name) ? [] : [name]
    const text = file.endsWith(".ts") ? read(file) : ""
    return titles.filter((title) => !title.split("…").every((part) => text.includes(part.trim())))
      .map((title) => `${name}: "${title}"`)
  })

const partsOf = (cell: string) => {
  const marks = [...cell.matchAll(quoted)]
  return marks.map((mark, at) => {
    const behind = cell.slice(mark.index + mark[0].length, marks[at + 1]?.index)
    return { name: mark[1] ?? "", titles: [...behind.matchAll(/"([^"]+)"/g)].map(([, title]) => title ?? "") }
  })
}

const rules = rowsOf(read("docs/raft.md"))

describe("docs/raft.md", () => {
  it("names what there is: a function and a test for each rule", () => {
    assert.isAbove(rules.length, 50)
    for (const [rule = "", functions = "", tests = ""] of rules) {
      const missing = [...missingFunctions(functions), ...missingTests(tests)]
      assert.deepStrictEqual({ rule, missing }, { rule, missing: [] })
      const isProven = rule.startsWith("§5.4.3") || (namesIn(functions).length > 0 && namesIn(tests).length > 0)
      assert.isTrue(isProven, `no function or no test: ${rule}`)
    }
  })

  it("would be found out: what is not there is missed", () => {
    assert.deepStrictEqual(missingFunctions("`Election.campaign`, `Election.nobody`, `Nowhere`"), [
      "Election.nobody",
      "Nowhere"
    ])
    assert.deepStrictEqual(missingFunctions("`Role.run` (`src/node`)"), [])
    assert.deepStrictEqual(
      missingTests("`durability`: \"sends neither a vote nor a vote request\", \"a lie\"; `interaction/a-wiped-…`"),
      [
        "durability: \"a lie\""
      ]
    )
    assert.deepStrictEqual(missingTests("`paper/Nowhere`"), ["paper/Nowhere"])
  })
})

describe("docs/http-client.md", () => {
  it.each(globSync("examples/other-languages/*", { cwd: root }))("links to %s", (example) => {
    assert.include(read("docs/http-client.md"), `](../${example})`)
  })
})

describe("Every document", () => {
  const documents = ["README.md", "CONTRIBUTING.md", "CHANGELOG.md", ...globSync("docs/**/*.md", { cwd: root })]

  it.each(documents)("%s links to files that are there", (document) => {
    const links = [...read(document).matchAll(/\]\(([^)#\s]+)(?:#[^)]*)?\)/g)].map(([, link]) => link ?? "")
    const missing = links.filter((link) => !/^[a-z]+:/.test(link) && !existsSync(join(root, dirname(document), link)))
    assert.deepStrictEqual(missing, [])
  })

  it.each([...documents, "examples/README.md"])("%s links to headings that are there", (document) => {
    const links = [...read(document).matchAll(/\]\(([^)#\s]*)#([^)]+)\)/g)]
    const missing = links.filter(([, file = "", anchor = ""]) =>
      !/^[a-z]+:/.test(file) &&
      !anchorsOf(read(file === "" ? document : join(dirname(document), file))).includes(anchor)
    )
    assert.deepStrictEqual(missing.map(([link]) => link), [])
  })

  it.each(documents)("%s names test files that are there, by the ends of their paths", (document) => {
    assert.deepStrictEqual(missingTestFiles(read(document)), [])
  })

  it.each([...documents, ...globSync("examples/**/*.md", { cwd: root })])(
    "%s names scripts of npm that are there",
    (document) => {
      const { scripts } = JSON.parse(read("package.json"))
      const named = [...read(document).matchAll(/\bnpm run (?:--silent )?([a-z][\w:-]*)/g)].map(([, name = ""]) => name)
      assert.deepStrictEqual(named.filter((name) => !(name in scripts)), [])
    }
  )

  it("would be found out that names another", () => {
    assert.deepStrictEqual(missingTestFiles("`cluster/Members.test.ts` and `node/Nowhere.test.ts`"), [
      "node/Nowhere.test.ts"
    ])
  })
})

it("src/older/README.md says of each file there what it is for", () => {
  const files = globSync("**/*.ts", { cwd: join(root, "src/older") }).toSorted()
  const rows = rowsOf(read("src/older/README.md")).flatMap(([file = ""]) => namesIn(file)).toSorted()
  assert.deepStrictEqual(rows, files)
})

/** As GitHub makes them of headings. */
const anchorsOf = (text: string): ReadonlyArray<string> =>
  [...text.matchAll(/^#+ (.+)$/gm)].map(([, heading = ""]) =>
    heading.toLowerCase().replaceAll(/[^\p{L}\p{N}\s_-]/gu, "").replaceAll(" ", "-")
  )

const missingTestFiles = (text: string): ReadonlyArray<string> =>
  namesIn(text).filter((name) => /^[\w./]+\.test\.ts$/.test(name))
    .filter((name) => !existsSync(join(root, name)) && globSync(`test/**/${name}`, { cwd: root }).length === 0)

it("docs/settings.md shows the settings as they are; `npm run docs:settings` writes it anew", () => {
  assert.strictEqual(read("docs/settings.md"), settingsPage(), "write it anew with: npm run docs:settings")
})
