/**
 * Builds the package into `dist/`: bundles, entry points, type declarations and third-party licenses. It runs for
 * `npm run build`, and automatically before npm packs.
 */
import { mkdirSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { writeBundles } from "./bundles.ts"
import { writeDeclarations } from "./declarations.ts"
import { writeEntryPoints } from "./entryPoints.ts"
import { licensesOf } from "./licenses.ts"

const root = join(import.meta.dirname, "../..")
const dist = join(root, "dist")

rmSync(dist, { recursive: true, force: true })
mkdirSync(dist)
const chunks = await writeBundles()
writeEntryPoints(dist, chunks)
writeDeclarations(root)
writeFileSync(join(dist, "LICENSES.txt"), licensesOf(root, chunks.flatMap(({ moduleIds }) => moduleIds)))
