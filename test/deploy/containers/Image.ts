/**
 * Builds the image from the Dockerfile, as a user does. Tests cannot reach an image registry, so the base image is
 * assembled here from this machine's Node, its shell, and the programs that the Dockerfile and manifests call.
 */
import { Effect } from "effect"
import { chmodSync, cpSync, mkdirSync } from "node:fs"
import { basename, join } from "node:path"
import { tempDir } from "../../support/TestCluster.ts"
import { buildah, command, limits, podman } from "./Podman.ts"

const project = join(import.meta.dirname, "../../..")

export const image = "localhost/holdfast"

const base = "localhost/holdfast-test-base"

const programs = "cat env find getent grep gzip id install ln mkdir mv rm sed seq sleep tar timeout touch wc".split(" ")

const makeBase = Effect.gen(function*() {
  const directory = yield* tempDir
  const root = join(directory, "root")
  mkdirSync(join(root, "tmp"), { recursive: true })
  chmodSync(join(root, "tmp"), 0o1777)
  const files = ["/bin/sh", ...programs.map((name) => `/usr/bin/${name}`)]
  const libraries = (yield* command("ldd", [process.execPath, ...files])).match(/\/\S+(?= \(0x)/g) ?? []
  yield* command("cp", ["--dereference", "--parents", ...files, ...new Set(libraries), root])
  mkdirSync(join(root, "usr/local/bin"), { recursive: true })
  cpSync(process.execPath, join(root, "usr/local/bin/node"))
  yield* command("tar", ["-C", root, "-cf", join(directory, "base.tar"), "."])
  yield* podman("import", join(directory, "base.tar"), base)
}).pipe(Effect.scoped)

const build = Effect.gen(function*() {
  const context = yield* tempDir
  for (const file of ["Dockerfile", ".dockerignore"]) cpSync(join(project, file), join(context, file))
  // `.ci/run` has packed it already.
  const packed = process.env["PACKAGE_FILE"]
  if (packed === undefined) yield* command("npm", ["pack", "--silent", "--pack-destination", context, project])
  else cpSync(packed, join(context, basename(packed)))
  const run = ["--isolation", "chroot", "--format", "docker"]
  yield* buildah("bud", ...run, "--build-arg", `BASE=${base}`, "--tag", image, context)
  // Images from earlier runs are now untagged.
  yield* podman("image", "prune", "--force")
}).pipe(Effect.scoped)

/** Why no container can run on this machine, or null. */
export const obstacle: string | null = await makeBase.pipe(
  Effect.andThen(podman("run", "--rm", "--network", "podman", ...limits, base, "/usr/bin/id")),
  Effect.andThen(command("buildah", ["--version"])),
  Effect.as(null),
  Effect.catch(({ message }) => Effect.succeed(message)),
  Effect.runPromise
)

if (obstacle === null) await Effect.runPromise(build)
else console.warn(`Tests with containers are left out, as none can run here: ${obstacle}`)
