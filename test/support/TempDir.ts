/** A temporary directory that is removed when the scope closes. */
import { Effect } from "effect"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

export const tempDir = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "holdfast-tmp-"))),
  (path) => Effect.sync(() => rmSync(path, { recursive: true, force: true }))
)
