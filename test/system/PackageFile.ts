/** The tarball that npm would publish. `.ci/run` packs it once for all suites, and names it in `PACKAGE_FILE`. */
import { Effect } from "effect"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { runIn } from "../support/Process.ts"
import { tempDir } from "../support/TempDir.ts"

export const packageFile = Effect.gen(function*() {
  const packed = process.env["PACKAGE_FILE"]
  if (packed) return packed
  const directory = yield* tempDir
  yield* runIn(join(import.meta.dirname, "../.."))("npm", "pack", "--silent", "--pack-destination", directory)
  return join(directory, readdirSync(directory)[0]!)
})
