/**
 * Prints the notes of the release in `release/`. The arguments name the registries whose upload has succeeded. The
 * workflow runs this script without `npm ci`, so it must import no package.
 */
import { readFileSync } from "node:fs"
import { optionsOf, usageError } from "../../CommandLine.ts"
import type { Coordinates } from "../Coordinates.ts"
import { installationOf, optionalRegistries } from "../notes.ts"

const usage = `node scripts/release/announce/main.ts [${optionalRegistries.join("|")}]…`
const { positionals: uploaded } = optionsOf(usage, { allowPositionals: true })
for (const name of uploaded) if (!optionalRegistries.includes(name)) usageError(usage, `Unknown registry: ${name}.`)

const read = (name: string): string => readFileSync(new URL(`../../../release/${name}`, import.meta.url), "utf8")
const coordinates: Coordinates = JSON.parse(read("coordinates.json"))
process.stdout.write(read("changes.md") + installationOf(coordinates, uploaded))
