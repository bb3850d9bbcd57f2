/**
 * `docs/messages.md` has every problem, and every warning and error of nodes and commands that does not say itself what
 * to do. Its tables begin each row with the words that are printed, or with the first of them.
 */
import { assert, describe, it } from "@effect/vitest"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { saidIn } from "../scripts/reference/said.ts"
import { problems } from "../src/api/ProblemKinds.ts"

const root = join(import.meta.dirname, "..")
const read = (path: string) => readFileSync(join(root, path), "utf8")
const page = read("docs/messages.md")

/** Peers in one process, for tests and simulations: nobody sees what it says. */
const network = "src/transport/MemoryNetwork.ts"

const said = globSync("src/{,older/}{cli,client,config,node,ports,server,storage,transport}/**/*.ts", { cwd: root })
  .filter((path) => path !== network)
  .flatMap((path) => saidIn(path, read(path)))

const [answers = "", ...others] = page.split("\n## ").slice(1)
const documented = [...others.join("\n").matchAll(/^\| (`.+?`) \|/gm)]
  .flatMap(([, cell = ""]) => cell.slice(1, -1).split("`, `"))

/** An instruction, at the beginning of a sentence or of a part of it. */
const instruction = new RegExp(
  `(^|[.:;,?…] |\\b(and|or) )(${
    "ask|check|choose|compare|copy|end|give|install|let|make|name|point|put|raise|restore|run|say|see|set|start|stop|" +
    "unpack|unset|upgrade|use|wait|write"
  })\\b`,
  "i"
)
const saysWhatToDo = (words: string) => instruction.test(words)

describe("docs/messages.md", () => {
  it.each(Object.entries(problems))("has the problem %s as it is answered", (slug, { status, title }) => {
    assert.include(answers, `| \`${slug}\` | ${status} | ${title} |`)
  })

  it("has every warning and error that does not say what to do: add a row for each that is missing here", () => {
    const missing = said.filter(({ words }) =>
      !saysWhatToDo(words) && !documented.some((start) => words.startsWith(start))
    )
    assert.deepStrictEqual(missing, [])
  })

  it("has none that is said no more: remove or correct these rows", () => {
    assert.deepStrictEqual(documented.filter((start) => !said.some(({ words }) => words.startsWith(start))), [])
  })

  it("would miss one, wherever it is said", () => {
    const text = `
      const sentences = { full: (path: string) => \`no room in \${path}\` }
      const told = "it " + "is over"
      const program = (x: boolean) => x ? Effect.logWarning(told) : Effect.logError(\`it has \${x} failed\`)
      const error = new Refused({ message: x ? "one reason" : "another reason" })
      const quiet = Effect.logInfo("all is well")`
    assert.sameMembers(saidIn("a.ts", text).map(({ words }) => words), [
      "no room in …",
      "it is over",
      "it has … failed",
      "one reason",
      "another reason"
    ])
    assert.isAbove(said.length, 80)
  })
})
