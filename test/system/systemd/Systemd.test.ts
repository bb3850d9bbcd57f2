/** Runs a node from its unit under a real systemd, in a container without a network. The image is cached. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { limits, podman } from "../../support/Podman.ts"
import { has, root } from "../../support/Prerequisite.ts"
import { runIn } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"

const image = "localhost/holdfast-systemd"

const buildImage = Effect.gen(function*() {
  const directory = yield* tempDir
  const run = runIn(directory)
  yield* run("debootstrap", "--variant=minbase", "--include=systemd,systemd-sysv,dbus", "bookworm", "root")
  yield* run("tar", "-C", "root", "-cf", "root.tar", ".")
  yield* podman("import", "--quiet", join(directory, "root.tar"), image)
}).pipe(Effect.scoped)

it.live.runIf(has(root, "podman", "runc", "debootstrap"))(
  "A node under systemd keeps its lock through a kill, a reload and a new cluster key, and stops cleanly",
  () =>
    Effect.gen(function*() {
      yield* podman("image", "exists", image).pipe(Effect.catch(() => buildImage))
      const project = `--volume=${join(import.meta.dirname, "../../..")}:/opt/holdfast:ro`
      const container = yield* Effect.acquireRelease(
        podman("run", "--detach", "--network=none", "--systemd=always", ...limits, project, image, "/sbin/init"),
        (id) => Effect.ignore(podman("rm", "--force", "--time", "0", id))
      )
      const output = yield* podman("exec", container, "timeout", "300", "/opt/holdfast/test/system/systemd/steps.sh")
      assert.match(output, /stopped cleanly$/)
    })
)
