/** A release of HEAD, built in a fresh clone for a reserved example address, and a node for its clients. */
import { Context, Effect, Layer } from "effect"
import { mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { root } from "../../../scripts/packages/tools.ts"
import type { Coordinates } from "../../../scripts/release/Coordinates.ts"
import { storageConfig } from "../../support/Podman.ts"
import { runIn } from "../../support/Process.ts"
import { tempDir } from "../../support/TempDir.ts"
import { oneNode } from "../Clusters.ts"
import { base, makeBase } from "../deploy/Image.ts"

/** An empty folder. `variables` apply to all its commands. */
export const makeProject = Effect.fnUntraced(function*(variables: NodeJS.ProcessEnv = {}) {
  const directory = yield* tempDir
  return {
    directory,
    run: runIn(directory, variables),
    read: (path: string) => readFileSync(join(directory, path), "utf8"),
    write: (path: string, text: string) => {
      mkdirSync(dirname(join(directory, path)), { recursive: true })
      writeFileSync(join(directory, path), text)
    }
  }
})

/** Keeps a package manager's cache free of the rehearsed packages, whose version is the same in every run. */
export const evict = (paths: () => ReadonlyArray<string>) => {
  const remove = Effect.sync(() => paths().forEach((path) => rmSync(path, { recursive: true, force: true })))
  return Effect.acquireRelease(remove, () => remove)
}

const make = Effect.gen(function*() {
  const { directory, read, run, write } = yield* makeProject()
  const clone = join(directory, "clone")
  yield* run("git", "clone", "--quiet", "--shared", root, clone)
  symlinkSync(join(root, "node_modules"), join(clone, "node_modules"))
  yield* makeBase
  write("storage.conf", yield* storageConfig)
  yield* runIn(clone, {
    CONTAINERS_STORAGE_CONF: join(directory, "storage.conf"),
    BUILDAH_ISOLATION: "chroot",
    GITHUB_REF_NAME: undefined
  })("npm", "run", "release", "--", "https://example.com/rehearsal/holdfast", "--checked", "--base-image", base)
  const coordinates: Coordinates = JSON.parse(read("clone/release/coordinates.json"))
  const { nodes, urls } = yield* oneNode("current")
  return {
    ...coordinates,
    clone,
    upload: join(clone, "scripts/release/upload.sh"),
    nodeUrl: urls[0]!,
    nodeAddress: `127.0.0.1:${nodes[0]!.rpcPort}`,
    /** Returns the first code block of a README in this language, with the node's addresses. */
    blockOf: (readme: string, language: string) =>
      readme.split(`\`\`\`${language}\n`)[1]!.split("```")[0]!
        .replaceAll(/:808\d/g, `:${nodes[0]!.httpPort}`)
        .replaceAll(/:708\d/g, `:${nodes[0]!.rpcPort}`)
  }
})

export class Rehearsal extends Context.Service<Rehearsal, Effect.Success<typeof make>>()("test/Rehearsal") {
  static readonly layer = Layer.effect(Rehearsal, make)
}
