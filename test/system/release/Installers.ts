/** Installs the archive and the Debian package in a container that has systemd, and neither Node nor a network. */
import { Effect } from "effect"
import { join } from "node:path"
import { limits, podman } from "../../support/Podman.ts"
import { runIn } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"

const image = "localhost/holdfast-without-node"

/** Of the package's dependencies, a minimal Debian lacks only `libatomic1`. */
const buildImage = Effect.gen(function*() {
  const directory = yield* tempDir
  const run = runIn(directory)
  yield* run("debootstrap", "--variant=minbase", "--include=systemd,systemd-sysv,dbus,libatomic1", "bookworm", "root")
  yield* run("tar", "-C", "root", "-cf", "root.tar", ".")
  yield* podman("import", "--quiet", join(directory, "root.tar"), image)
}).pipe(Effect.scoped)

/** Runs `installers.sh` with the files in this directory, and returns its output. The image is cached. */
export const installWithoutNode = Effect.fnUntraced(function*(directory: string) {
  yield* podman("image", "exists", image).pipe(Effect.catch(() => buildImage))
  const volumes = [`--volume=${directory}:/installers:ro`, `--volume=${import.meta.dirname}:/steps:ro`]
  const container = yield* Effect.acquireRelease(
    podman("run", "--detach", "--network=none", "--systemd=always", ...limits, ...volumes, image, "/sbin/init"),
    (id) => Effect.ignore(podman("rm", "--force", "--time", "0", id))
  )
  return yield* podman("exec", container, "timeout", "300", "/steps/installers.sh")
}, Effect.scoped)
