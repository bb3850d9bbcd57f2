/** Reads and runs the code blocks of the manual, so that the tests follow the same steps as a user. */
import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { launcher } from "../../support/Program.ts"
import type { Cluster } from "./Cluster.ts"
import { chart, root, run, timeoutSeconds } from "./Commands.ts"

export const readPage = (page: string): string => readFileSync(join(root, "docs/operate", page), "utf8")

/** The first code block in this language under a heading of a page in docs/operate/. */
export const codeBlock = (page: string, heading: string, language = "sh"): string => {
  const sections = readPage(page).split(/^##+ /m)
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? ""
  const block = new RegExp(`^\`\`\`${language}\n([^]*?)^\`\`\``, "m").exec(section)?.[1]
  return block ?? assert.fail(`${page} has no ${language} block under "${heading}"`)
}

/** `bin` contains a `kubectl` that can inject failures. */
const prelude = `cd "$0"
PATH=${join(import.meta.dirname, "bin")}:$PATH
holdfast() { "${process.execPath}" "${launcher}" "$@"; }`

/** Runs commands in the scenario's directory, and returns their output. */
export const shell = ({ directory }: Cluster, commands: string): Promise<string> => {
  const adapted = commands.replaceAll("deploy/helm/holdfast", chart)
    .replaceAll("--timeout 5m", `--timeout ${timeoutSeconds}s`)
  return run("bash", ["-ec", `${prelude}\n${adapted}`, directory])
}
