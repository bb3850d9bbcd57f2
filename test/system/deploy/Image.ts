/**
 * Builds the image from the Dockerfile, as a user does. Tests cannot reach an image registry, so the base image is
 * assembled here from this machine's Node, its shell, and the programs that the Dockerfile and manifests call.
 */
import { Effect } from "effect"
import { chmodSync, cpSync, mkdirSync } from "node:fs"
import { basename, join } from "node:path"
import { buildah, podman } from "../../support/Podman.ts"
import { root } from "../../support/Prerequisite.ts"
import { outputOf } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import { packageFile } from "../PackageFile.ts"

const project = join(import.meta.dirname, "../../..")

export const image = "localhost/holdfast"

/** Its command never exits, so a kubelet can use it as the pause image. */
export const base = "localhost/holdfast-test-base"

const programs =
  "cat date echo env find getent grep gzip id install ln ls mkdir mv rm sed seq sleep tar timeout touch true wc"
    .split(" ")

export const makeBase = Effect.gen(function*() {
  const directory = yield* tempDir
  const root = join(directory, "root")
  mkdirSync(join(root, "tmp"), { recursive: true })
  chmodSync(join(root, "tmp"), 0o1777)
  const files = ["/bin/sh", ...programs.map((name) => `/usr/bin/${name}`)]
  const libraries = (yield* outputOf(["ldd", process.execPath, ...files])).match(/\/\S+(?= \(0x)/g) ?? []
  // The loader needs its cache to find a library outside the standard directories.
  yield* outputOf(["cp", "--dereference", "--parents", ...files, ...new Set(libraries), "/etc/ld.so.cache", root])
  mkdirSync(join(root, "usr/local/bin"), { recursive: true })
  cpSync(process.execPath, join(root, "usr/local/bin/node"))
  yield* outputOf(["tar", "-C", root, "-cf", join(directory, "base.tar"), "."])
  yield* podman("import", `--change=CMD ["/usr/bin/sleep", "infinity"]`, join(directory, "base.tar"), base)
}).pipe(Effect.scoped)

/** Builds an image from a directory that has the given packages. */
export const buildFrom = Effect.fnUntraced(function*(packages: Readonly<Record<string, string>>, tag: string) {
  const context = yield* tempDir
  for (const file of ["Dockerfile", ".dockerignore"]) cpSync(join(project, file), join(context, file))
  for (const [name, source] of Object.entries(packages)) cpSync(source, join(context, name))
  const run = ["--isolation", "chroot", "--format", "docker"]
  yield* buildah("bud", ...run, "--build-arg", `BASE=${base}`, "--tag", tag, context)
}, Effect.scoped)

const build = Effect.gen(function*() {
  const packed = yield* packageFile
  yield* buildFrom({ [basename(packed)]: packed }, image)
  // Images from earlier runs are now untagged.
  yield* podman("image", "prune", "--force")
}).pipe(Effect.scoped)

export const prerequisites = [root, "podman", "buildah", "runc"]

/** Builds the image once for all tests of this process. */
export const buildImage = Effect.runSync(Effect.cached(Effect.andThen(makeBase, build)))
