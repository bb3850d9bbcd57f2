/**
 * A small private file system for one node, which a test can fill. Mounting it requires root.
 */
import { Effect } from "effect"
import { rmSync, statfsSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { outputSync } from "./Process.ts"
import { tempDir } from "./TempDir.ts"

export const canMount = process.platform === "linux" && process.getuid?.() === 0

/** Mounted until the scope closes. */
export const tmpfs = Effect.fnUntraced(function*(kilobytes: number) {
  const path = yield* tempDir
  yield* Effect.acquireRelease(
    Effect.sync(() => outputSync("mount", ["-t", "tmpfs", "-o", `size=${kilobytes}k`, "tmpfs", path])),
    () => Effect.sync(() => outputSync("umount", ["--lazy", path]))
  )
  return path
})

/** Fills the disk except for the given amount. `freeSpace` frees the space again. */
export const fill = (path: string, kilobytesLeft: number) =>
  Effect.sync(() => {
    const { bavail, bsize } = statfsSync(path)
    writeFileSync(join(path, "ballast"), Buffer.alloc(bavail * bsize - kilobytesLeft * 1_024))
  })

export const freeSpace = (path: string) => Effect.sync(() => rmSync(join(path, "ballast")))
