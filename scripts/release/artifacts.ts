/** Builds every artifact of a release from a staging clone of HEAD. The working tree is neither used nor changed. */
import { Console, Effect } from "effect"
import { copyFileSync, globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { basename, dirname, join } from "node:path"
import { maven } from "../packages/maven.ts"
import { exec, findPython, root } from "../packages/tools.ts"
import type { Coordinates } from "./Coordinates.ts"
import * as Edits from "./edits.ts"
import { buildInstallers } from "./installers.ts"

export interface Options {
  readonly coordinates: Coordinates
  /** The directory that gets one folder for each artifact. */
  readonly output: string
  /** The image's platforms, separated by commas. */
  readonly platforms: string
  /** Replaces the base image of the Dockerfile. */
  readonly baseImage: string | undefined
}

interface Build extends Options {
  readonly staging: string
  /** The artifact's folder. */
  readonly target: string
}

const npm = Effect.fnUntraced(function*({ staging, target }: Build) {
  yield* exec(staging, ["npm", "ci", "--ignore-scripts", "--prefer-offline"])
  yield* exec(staging, ["npm", "pack", "--silent", "--pack-destination", target])
})

/** `build` makes the wheel from the source distribution, and thereby checks that it is complete. */
const python = Effect.fnUntraced(function*({ staging, target }: Build) {
  yield* exec(staging, [findPython("ensurepip")!, "-m", "venv", "venv"])
  yield* exec(staging, ["venv/bin/pip", "install", "build==1.6.1"])
  yield* exec(staging, ["venv/bin/python", "-m", "build", "--outdir", target, "clients/python"])
})

/**
 * Go fetches a module from a tag, so the artifact is a Git bundle with one child commit of HEAD and a tag for each
 * module. The commit has HEAD's committer and date, so a second build yields the same tags.
 */
const go = Effect.fnUntraced(function*({ coordinates: { version }, staging, target }: Build) {
  yield* exec(staging, ["gofmt", "-w", "clients/go"])
  const committer = yield* exec(staging, ["git", "log", "-1", "--format=%cn%n%ce%n%cI"])
  const [name = "", email = "", date = ""] = committer.split("\n")
  const identity = {
    GIT_AUTHOR_NAME: name,
    GIT_AUTHOR_EMAIL: email,
    GIT_AUTHOR_DATE: date,
    GIT_COMMITTER_NAME: name,
    GIT_COMMITTER_EMAIL: email,
    GIT_COMMITTER_DATE: date
  }
  const git = (...args: ReadonlyArray<string>) => exec(staging, ["git", ...args], identity)
  yield* git("commit", "--no-gpg-sign", "--message", `release: set the Go module paths of ${version}`, "clients/go")
  const tags = ["go", "go/kubernetes"].map((module) => `refs/tags/clients/${module}/v${version}`)
  for (const tag of tags) yield* git("update-ref", tag, "HEAD")
  yield* git("bundle", "create", join(target, "modules.bundle"), ...tags, "^HEAD~")
})

/** Writes a Maven repository. The upload adds the signatures and checksums. */
const java = Effect.fnUntraced(function*({ coordinates: { mavenGroup, version }, staging, target }: Build) {
  const project = join(staging, "clients/java")
  yield* maven(project, "--activate-profiles", "release", "-Dmaven.test.skip", "package")
  for (const module of globSync("{,*/}pom.xml", { cwd: project }).map(dirname)) {
    const artifact = `holdfast-${module === "." ? "parent" : module}`
    const folder = join(target, ...mavenGroup.split("."), artifact, version)
    mkdirSync(folder, { recursive: true })
    copyFileSync(join(project, module, "pom.xml"), join(folder, `${artifact}-${version}.pom`))
    for (const jar of globSync(join(project, module, `target/${artifact}-*.jar`))) {
      copyFileSync(jar, join(folder, basename(jar)))
    }
  }
})

/** The image has Docker's format, because the OCI format has no health check. */
const image = Effect.fnUntraced(function*({ baseImage, coordinates, output, platforms, staging, target }: Build) {
  const buildah = (...args: ReadonlyArray<string>) => exec(staging, ["buildah", ...args])
  const manifest = `localhost/${basename(staging).toLowerCase()}`
  yield* Effect.acquireRelease(buildah("manifest", "create", manifest), () => buildah("manifest", "rm", manifest))
  const revision = (yield* exec(root, ["git", "rev-parse", "HEAD"])).trim()
  const labels = { source: coordinates.url, version: coordinates.version, revision, licenses: "MIT" }
  yield* buildah(
    "build",
    "--format=docker",
    `--file=${join(staging, "Dockerfile")}`,
    `--platform=${platforms}`,
    `--manifest=${manifest}`,
    ...baseImage === undefined ? [] : [`--build-arg=BASE=${baseImage}`],
    ...Object.entries(labels).map(([name, value]) => `--label=org.opencontainers.image.${name}=${value}`),
    join(output, "npm")
  )
  yield* buildah("manifest", "push", "--all", "--format=v2s2", manifest, `dir:${target}`)
}, Effect.scoped)

const installers = ({ coordinates: { version }, output, target }: Build) =>
  buildInstallers(join(output, `npm/holdfast-${version}.tgz`), target)

const chart = ({ staging, target }: Build) =>
  exec(staging, ["helm", "package", "--destination", target, Edits.chartPath])

/** The npm package is first: the next two contain it, and its edits include those of the chart, Go and Java. */
export const artifacts = [
  { name: "npm", edits: Edits.npm, build: npm },
  { name: "installers", edits: () => [], build: installers },
  { name: "image", edits: () => [], build: image },
  { name: "chart", edits: () => [], build: chart },
  { name: "go", edits: () => [], build: go },
  { name: "python", edits: Edits.python, build: python },
  { name: "java", edits: () => [], build: java }
]

export const buildArtifacts = Effect.fnUntraced(function*(options: Options) {
  const staging = yield* Effect.acquireRelease(
    Effect.sync(() => mkdtempSync(join(tmpdir(), "holdfast-release-"))),
    (path) => Effect.sync(() => rmSync(path, { recursive: true }))
  )
  yield* exec(root, ["git", "clone", "--quiet", "--shared", ".", staging])
  for (const { build, edits, name } of artifacts) {
    yield* Console.log(`Building release/${name}`)
    for (const [path, text] of Edits.editedFiles(staging, edits(options.coordinates))) {
      writeFileSync(join(staging, path), text)
    }
    const target = join(options.output, name)
    mkdirSync(target, { recursive: true })
    yield* build({ ...options, staging, target })
  }
}, Effect.scoped)
