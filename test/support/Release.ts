/** The released versions, and how to install each from its commit. */
import { Effect, Semaphore } from "effect"
import { existsSync, mkdirSync, renameSync, rmSync, symlinkSync } from "node:fs"
import { homedir } from "node:os"
import { join } from "node:path"
import { succeeds } from "./Prerequisite.ts"
import { outputSync, runIn } from "./Process.ts"
import { launcher } from "./Program.ts"

export interface Released {
  readonly version: string
  readonly commit: string
  /** The shell command that turns the checkout into an installation. */
  readonly make: string
  /** The entry point of the Promise client. */
  readonly library: string
}

/** Builds a release like the published package, which bundles its dependencies and has no `src/`. */
const buildPackage = "npm ci --ignore-scripts --prefer-offline && npm run build && rm -r src node_modules"

/** The released versions, oldest first. Add each new release here. */
export const released = {
  first: {
    version: "0.1.0 of 3bde2ce",
    commit: "3bde2ce8d346a815617e5aa2d5850d33424d4818",
    make: "npm ci --omit=dev --prefer-offline",
    library: "src/promise.ts"
  },
  second: {
    version: "0.1.0 of fbe002c",
    commit: "fbe002cc1844c48cf48481c95eb46bad74407a58",
    make: buildPackage,
    library: "dist/promise.js"
  },
  third: {
    version: "0.1.0 of 5a4fc2e",
    commit: "5a4fc2ef0466607ddd6fd3574683ee198d6c178b",
    make: buildPackage,
    library: "dist/promise.js"
  },
  fourth: {
    version: "0.2.0",
    commit: "1a36456c00a08dbf36ce480c3654841658f98e6e",
    make: buildPackage,
    library: "dist/promise.js"
  },
  fifth: {
    version: "0.3.0",
    commit: "9abcee2cb610f508665053651fcce422ae938e47",
    make: buildPackage,
    library: "dist/promise.js"
  }
} satisfies Readonly<Record<string, Released>>

const root = join(import.meta.dirname, "../..")

/** Prefer the relative names, with which a test does not become outdated. */
export type Release = "current" | "previous" | Released

export const previous: Released = Object.values(released).at(-1)!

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
