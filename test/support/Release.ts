/** The released versions, and how to install each from its commit. */
import { Effect, Semaphore } from "effect"
import { existsSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"
import { earlierReleases } from "../../src/data/Releases.ts"
import { succeeds } from "./Prerequisite.ts"
import { outputSync, runIn } from "./Process.ts"
import { launcher } from "./Program.ts"

export interface Released {
  readonly version: string
  readonly commit: string
  readonly httpApi: number
  /** The shell command that turns the checkout into an installation. */
  readonly make: string
  /** The entry point of the Promise client. */
  readonly library: string
}

/** Builds a release like the published package, which bundles its dependencies and has no `src/`. */
const buildPackage = "npm ci --ignore-scripts --prefer-offline && npm run build && rm -r src node_modules"

const bundled = { make: buildPackage, library: "dist/promise.js" }

/** The first release runs from its source. */
const unbundled = { make: "npm ci --omit=dev --prefer-offline", library: "src/promise.ts" }

/** The released versions by name, oldest first. */
export const released = Object.fromEntries<Released>(
  earlierReleases.map(({ commit, httpApi, name }, at) => [
    name,
    { version: name, commit, httpApi, ...at === 0 ? unbundled : bundled }
  ])
) as Readonly<Record<typeof earlierReleases[number]["name"], Released>>

const root = join(import.meta.dirname, "../..")

/** Prefer the relative names, with which a test does not become outdated. */
export type Release = "current" | "previous" | Released

export const previous: Released = Object.values(released).at(-1)!

/** The values of `--release`. The first is the default. */
export const releasesByName: Readonly<Record<string, Release>> = { current: "current", previous }

/** A shallow clone lacks the commits of the releases. */
export const commitOf = ({ commit }: Released) => succeeds("git", "-C", root, "cat-file", "-e", commit)

export const previousRelease = commitOf(previous)

/** Unpacks the given paths of a release, or all of it, into a new directory. */
export const unpack = ({ commit }: Released, directory: string, ...paths: ReadonlyArray<string>): void => {
  mkdirSync(directory, { recursive: true })
  const archive = join(directory, "release.tar")
  outputSync("git", ["-C", root, "archive", "--output", archive, commit, ...paths])
  outputSync("tar", ["-xf", archive, "-C", directory])
  rmSync(archive)
}

/**
 * Unpacks a release's source below `parent`. It uses the current dependencies, so one process can load both versions.
 */
export const unpackSource = (release: Released, parent: string, tests = ["test/lock"]): string => {
  const directory = join(parent, release.commit)
  unpack(release, directory, "package.json", "src", ...tests)
  symlinkSync(join(root, "node_modules"), join(directory, "node_modules"))
  // Releases up to 0.9.0 import this package for their configuration file, which no test gives them.
  const missing = join(directory, "src/node_modules/strip-json-comments")
  mkdirSync(missing, { recursive: true })
  writeFileSync(join(missing, "index.js"), `module.exports = () => { throw new Error("Not installed") }`)
  return directory
}

const cache = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "holdfast-test-tools/releases")

const installing = Semaphore.makeUnsafe(1)

/** The directory of a release, in the form that its users have. The first use on a machine builds it. */
const install = Effect.fnUntraced(function*(release: Released) {
  const directory = join(cache, release.commit)
  if (existsSync(directory)) return directory
  const unfinished = `${directory}.${process.pid}`
  yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(unfinished, { recursive: true, force: true })))
  unpack(release, unfinished)
  yield* runIn(unfinished)("sh", "-c", release.make)
  // Another process may have finished first.
  if (!existsSync(directory)) renameSync(unfinished, directory)
  return directory
}, Effect.scoped)

/** The files that Node loads as the `holdfast` command and the Promise client of a release. */
export const installationOf = Effect.fnUntraced(function*(release: Release) {
  if (release === "current") return { directory: root, launcher, library: join(root, "src/promise.ts") }
  const earlier = release === "previous" ? previous : release
  const directory = yield* Effect.orDie(installing.withPermit(install(earlier)))
  return { directory, launcher: join(directory, "bin/holdfast.js"), library: join(directory, earlier.library) }
})
