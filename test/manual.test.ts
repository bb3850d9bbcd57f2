/** Checks that the files and commands that the manual names exist, and that released page addresses still resolve. */
import { assert, describe, it } from "@effect/vitest"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import packageJson from "../package.json" with { type: "json" }
import { suites } from "./system/Options.ts"

const root = join(import.meta.dirname, "..")
const read = (path: string) => readFileSync(join(root, path), "utf8")
const glob = (pattern: string) => globSync(pattern, { cwd: root }).filter((path) => !path.startsWith("docs/api/"))
const captures = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, capture = ""]) => capture)

const folders = ["bench", "bin", "clients", "deploy", "docs", "examples", "scripts", "src", "test"]
const files = [...glob("*"), ...glob(`{${folders.join(",")}}/**`)].map((path) => `/${path}`)
const pages = ["README.md", "CONTRIBUTING.md", ...glob("docs/**/*.md")]

/** Returns the inline code spans and the lines of the shell blocks, without comments. */
const codeIn = (page: string): ReadonlyArray<string> => [
  ...captures(page.replaceAll(/^```[^]*?^```/gm, ""), /`([^`]+)`/g),
  ...captures(page, /^```sh\n([^]*?)^```/gm).flatMap((block) => block.replaceAll("\\\n", " ").split("\n"))
    .map((line) => line.replace(/(^|\s)#.*/, ""))
]

/** A generated folder, and a file of the `effect` package. */
const notPaths = new Set(["docs/api/", "AGENTS.md"])
const repositoryPath = new RegExp(`^(${folders.join("|")})/[\\w./-]*$`)
const sourceFile = /^\w[\w./-]*\.(ts|md)$/

/** A name can be any suffix of a path, such as `node/Role.ts`. */
const missingFiles = (page: string): ReadonlyArray<string> =>
  codeIn(page).flatMap((code) => code.split(/\s+/))
    .filter((word) => (repositoryPath.test(word) || sourceFile.test(word)) && !notPaths.has(word))
    .filter((name) => !files.some((file) => file.endsWith(`/${name.replace(/\/$/, "")}`)))

/** Commands and flags, such as `holdfast key new --allow`. `Surface.test.ts` checks that each of them exists. */
const cli = new Set(
  captures(read("test/compatibility/surface/snapshot/cli.txt"), /^(holdfast(?: [a-z][\w-]*)*(?: -[\w-]+)?)(?::|$)/gm)
)
const globalFlags = new Set(["--completions", "--help", "--version"])
const hasSubcommands = (command: string) => [...cli].some((entry) => new RegExp(`^${command} [a-z]`).test(entry))

const unknownIn = (command: string, words: ReadonlyArray<string>): ReadonlyArray<string> => {
  const [next = "", ...rest] = words
  if (/^[a-z]/.test(next) && hasSubcommands(command)) {
    return cli.has(`${command} ${next}`) ? unknownIn(`${command} ${next}`, rest) : [`${command} ${next}`]
  }
  return words.filter((word) => /^--?[a-zA-Z]/.test(word) && !globalFlags.has(word))
    .map((flag) => `${command} ${flag}`).filter((entry) => !cli.has(entry))
}

/** Matches where `holdfast` is the program, and not a namespace, a user or a service. */
const invocation = /(?:^|npx |\.bin\/|\$\(|-- |[A-Z]=\S+ )holdfast (.*?)(?= -- |[|;&>)]|$)/g

const missingCommands = (page: string): ReadonlyArray<string> =>
  codeIn(page).flatMap((code) => captures(code, invocation)).flatMap((call) => unknownIn("holdfast", call.split(/\s+/)))

const tasks = {
  check: [...captures(read("scripts/check/main.ts"), /^ {2}(\w+): /gm), ...Object.keys(suites)],
  bench: captures(read("bench/main.ts"), /commands: \[(.*)\]/g).flatMap((names) => names.split(", "))
}

const missingTasks = (page: string): ReadonlyArray<string> =>
  Object.entries(tasks).flatMap(([script, names]) =>
    captures(page, new RegExp(`npm run ${script} -- ([a-z]+)`, "g")).filter((name) => !names.includes(name))
  )

const missingIn = (page: string) => [...missingFiles(page), ...missingCommands(page), ...missingTasks(page)]

describe("The manual", () => {
  it.each(pages)("%s names only files and commands that exist", (page) => {
    assert.deepStrictEqual(missingIn(read(page)), [])
  })

  it.each([
    ["`node/Role.ts`, `Nowhere.ts` and `src/nowhere/`", ["Nowhere.ts", "src/nowhere/"]],
    ["```sh\nnode scripts/nowhere/main.ts\n```", ["scripts/nowhere/main.ts"]],
    ["`holdfast unlock` and `npx holdfast key delete`", ["holdfast unlock", "holdfast key delete"]],
    ["```sh\nA=b holdfast run job --ttl 1s \\\n  --lease 1s -- ls --all\n```", ["holdfast run --lease"]],
    ["`npm run check -- lint`, `npm run check -- spelling`, `npm run bench -- speed`", ["spelling", "speed"]]
  ])("the check detects the wrong names in %j", (page, expected) => {
    assert.deepStrictEqual(missingIn(page), expected)
  })

  it("every package file that a command names has the current version", () => {
    const text = [...pages, ...glob("clients/*/README.md")].map(read).join("\n")
    const versions = new Set(captures(text, /\bholdfast[a-z-]*-([\d.]+)\.(?:tgz|jar)/g))
    assert.deepStrictEqual([...versions], [packageJson.version])
  })

  it("every page that the source or a deployment file names exists", () => {
    const sources = glob("{src,deploy}/**/*.{ts,yml,yaml,tpl,sh,env,service}")
    const named = new Set(sources.flatMap((file) => captures(read(file), /\b(docs\/[\w/-]+\.md)/g)))
    assert.isAbove(named.size, 5)
    assert.deepStrictEqual([...named].filter((page) => !pages.includes(page)), [])
  })
})
