/** Runs a node and a scheduled job under a real systemd and cron, in a container without a network. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { limits, podman } from "../../support/Podman.ts"
import { has, root } from "../../support/Prerequisite.ts"
import { runIn } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"

/** The image is cached, so its name must change with its packages. */
const image = "localhost/holdfast-systemd-cron"

const buildImage = Effect.gen(function*() {
  const directory = yield* tempDir
  const run = runIn(directory)
  yield* run(
    "debootstrap",
    "--variant=minbase",
    "--include=systemd,systemd-sysv,dbus,cron,libatomic1",
    "bookworm",
    "root"
  )
  yield* run("tar", "-C", "root", "-cf", "root.tar", ".")
  yield* podman("import", "--quiet", join(directory, "root.tar"), image)
}).pipe(Effect.scoped)

/** Runs a script of this folder in a new container. */
const outputOf = Effect.fnUntraced(function*(script: string) {
  yield* podman("image", "exists", image).pipe(Effect.catch(() => buildImage))
  const volumes = [
    `--volume=${join(import.meta.dirname, "../../..")}:/opt/holdfast:ro`,
    `--volume=${process.execPath}:/usr/local/bin/node:ro`
  ]
  const container = yield* Effect.acquireRelease(
    podman("run", "--detach", "--network=none", "--systemd=always", ...limits, ...volumes, image, "/sbin/init"),
    (id) => Effect.ignore(podman("rm", "--force", "--time", "0", id))
  )
  return yield* podman("exec", container, "timeout", "300", `/opt/holdfast/test/system/systemd/${script}`)
})

describe.runIf(has(root, "podman", "runc", "debootstrap"))("Under systemd", { concurrent: false }, () => {
  it.live("a node keeps its lock through a kill, a reload and a new cluster key, and stops cleanly", () =>
    Effect.map(outputOf("steps.sh"), (output) => assert.match(output, /stopped cleanly$/)))

  it.live("the example's job gets one SIGTERM on a stop, and its timer and crontab line run it once", () =>
    Effect.map(outputOf("job.sh"), (output) => assert.match(output, /cron ran the job$/)))
})
