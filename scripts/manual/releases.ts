/** Generates the table of releases in `docs/internals/protocol.md`. The rest of that page is written by hand. */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { type Release, releases } from "../../src/data/Releases.ts"

const rowOf = ({ entries, httpApi, lockSnapshot, name, peerProtocol }: Release): string =>
  `| ${name} | ${httpApi === 1 ? "absent" : httpApi} | ${peerProtocol} | ${entries.at(-1)} | ${lockSnapshot} |`

const marker = "<!-- Made from src/data/Releases.ts by `npm run docs:reference`. -->\n\n"

const table = [
  "| release | `Holdfast-Api` | peer protocol | log entry | lock snapshot |",
  "| --- | --- | --- | --- | --- |",
  ...releases.map(rowOf)
].join("\n")

export const protocolPage = (root: string): string => {
  const [before, after] = readFileSync(join(root, "docs/internals/protocol.md"), "utf8").split(marker)
  if (after === undefined) throw new Error(`the protocol page lacks the line ${marker}`)
  return before + marker + table + after.slice(after.indexOf("\n\n"))
}
