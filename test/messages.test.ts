/**
 * Checks that `docs/reference/messages.md` lists every problem type, and only messages that the product prints. Each
 * table row starts with the printed message, or with its first words.
 */
import { assert, describe, it } from "@effect/vitest"
import { globSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { errorMessagesIn } from "../scripts/reference/errorMessages.ts"
import { problems } from "../src/api/ProblemKinds.ts"

const root = join(import.meta.dirname, "..")
const read = (path: string) => readFileSync(join(root, path), "utf8")
const page = read("docs/reference/messages.md")

/** The in-memory network is used only by tests and simulations, so users never see its messages. */
const network = "src/transport/MemoryNetwork.ts"

const messages = globSync("src/{assembly,cli,client,config,node,ports,server,storage,transport}/**/*.ts", {
  cwd: root
})
  .filter((path) => path !== network)
  .flatMap((path) => errorMessagesIn(path, read(path)))

const [problemSection = "", ...others] = page.split("\n## ").slice(1)
const documented = [...others.join("\n").matchAll(/^\| (`.+?`) \|/gm)]
  .flatMap(([, cell = ""]) => cell.slice(1, -1).split("`, `"))

describe("docs/reference/messages.md", () => {
  it.each(Object.entries(problems))("lists the problem %s under its status", (slug, { status }) => {
    assert.match(problemSection, new RegExp(`^\\| ${status} \\| .*\`${slug}\``, "m"))
  })

  it("has no row for a message that is no longer printed", () => {
    assert.deepStrictEqual(documented.filter((start) => !messages.some(({ message }) => message.startsWith(start))), [])
  })

  it("the message scanner finds messages in constants, templates, conditionals and error constructors", () => {
    const text = `
      const messageTemplates = { full: (path: string) => \`no room in \${path}\` }
      const told = "it " + "is over"
      const program = (x: boolean) => x ? Effect.logWarning(told) : Effect.logError(\`it has \${x} failed\`)
      const error = new Refused({ message: x ? "one reason" : "another reason" })
      const quiet = Effect.logInfo("all is well")`
    assert.sameMembers(errorMessagesIn("a.ts", text).map(({ message }) => message), [
      "no room in …",
      "it is over",
      "it has … failed",
      "one reason",
      "another reason"
    ])
    assert.isAbove(messages.length, 80)
  })
})
