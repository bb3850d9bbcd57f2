/**
 * `npm run docs:reference` regenerates the pages of the manual that are derived from the source.
 */
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { generatedPages } from "./pages.ts"

const root = join(import.meta.dirname, "../..")

await Promise.all(
  Object.entries(generatedPages).map(async ([path, generate]) => writeFileSync(join(root, path), await generate(root)))
)
