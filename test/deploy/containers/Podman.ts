/**
 * Containers for tests, with flags that also work inside a container. Images and layers are stored in a separate
 * directory. Containers, volumes and networks are removed when their test ends.
 */
import { Data, Effect } from "effect"
import { execFile } from "node:child_process"
import { tmpdir } from "node:os"
import { join } from "node:path"

const kept = join(tmpdir(), "holdfast-containers")

const storage = ["--root", join(kept, "store"), "--runroot", join(kept, "run")]

export class CommandFailed extends Data.TaggedError("CommandFailed")<{ readonly message: string }> {}

/** What the command printed. */
export const command = (program: string, args: ReadonlyArray<string>): Effect.Effect<string, CommandFailed> =>
  Effect.callback((resume) => {
    const child = execFile(program, [...args], { maxBuffer: 2 ** 28 }, (error, stdout, stderr) =>
      resume(
        error === null
          ? Effect.succeed(stdout.trim())
          : Effect.fail(new CommandFailed({ message: `${program} ${args.join(" ")}: ${stderr || error.message}` }))
      ))
    return Effect.sync(() => void child.kill())
  })

export const podman = (...args: ReadonlyArray<string>): Effect.Effect<string, CommandFailed> =>
  command("podman", [...storage, "--runtime", "runc", "--cgroup-manager", "cgroupfs", ...args])

export const buildah = (...args: ReadonlyArray<string>): Effect.Effect<string, CommandFailed> =>
  command("buildah", [...storage, ...args])

/** Without these flags, runc requests more than a nested environment allows. */
export const limits: ReadonlyArray<string> = ["--ulimit", "nofile=20000:20000", "--ulimit", "nproc=4000:4000"]
