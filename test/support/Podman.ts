/**
 * Containers for tests, with flags that also work inside a container. Images and layers are stored in a separate
 * directory. Containers, volumes and networks are removed when their test ends.
 */
import { Effect } from "effect"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { type CommandFailed, outputOf } from "./Process.ts"

const kept = join(tmpdir(), "holdfast-containers")

const [graphRoot, runRoot] = [join(kept, "store"), join(kept, "run")]
const storage = ["--root", graphRoot, "--runroot", runRoot]

export const podman = (...args: ReadonlyArray<string>): Effect.Effect<string, CommandFailed> =>
  Effect.map(
    outputOf(["podman", ...storage, "--runtime", "runc", "--cgroup-manager", "cgroupfs", ...args]),
    (output) => output.trim()
  )

export const buildah = (...args: ReadonlyArray<string>): Effect.Effect<string, CommandFailed> =>
  Effect.map(outputOf(["buildah", ...storage, ...args]), (output) => output.trim())

/** A `storage.conf` with which another program uses the same images. */
export const storageConfig: Effect.Effect<string, CommandFailed> = Effect.map(
  podman("info", "--format={{.Store.GraphDriverName}}"),
  (driver) => `[storage]\ndriver = "${driver}"\ngraphroot = "${graphRoot}"\nrunroot = "${runRoot}"\n`
)

/** Without these flags, runc requests more than a nested environment allows. */
export const limits: ReadonlyArray<string> = ["--ulimit", "nofile=20000:20000", "--ulimit", "nproc=4000:4000"]
