/**
 * The released versions, and how to install each from its commit.
 */
import { execFile, execFileSync } from "node:child_process"
import { mkdirSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { promisify } from "node:util"

export interface Release {
  readonly version: string
  /** The directory that contains the CLI, the library and their dependencies. */
  readonly directory: string
  /** The entry point of the Promise client. */
  readonly library: string
}

export interface Released {
  readonly version: string
  readonly commit: string
  /** The shell command that turns the checkout into an installation. */
  readonly make: string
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

export const current: Release = { version: "this release", directory: root, library: "src/promise.ts" }

/** Returns the reason why the releases cannot be installed, or null if they can. */
export const missingReleaseReason = (): string | null => {
  const missing = Object.values(released).find(({ commit }) => !hasCommit(commit))
  return missing === undefined ?
    null :
    `Skipping the upgrade check: this clone does not have the commit of ${missing.version}, ` +
    `${missing.commit}. In a shallow clone \`git fetch --unshallow\` fetches it.`
}

/** Unpacks the given paths of a release, or all of it, into a new directory. */
const unpack = ({ commit }: Released, directory: string, ...paths: ReadonlyArray<string>): void => {
  mkdirSync(directory, { recursive: true })
  const files = execFileSync("git", ["-C", root, "archive", commit, ...paths], { maxBuffer: 2 ** 28 })
  execFileSync("tar", ["-x"], { cwd: directory, input: files })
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

/** Installs a release into a new directory, in the form that its users have. */
export const install = async (release: Released, directory: string): Promise<Release> => {
  unpack(release, directory)
  await promisify(execFile)("sh", ["-c", release.make], { cwd: directory })
  return { ...release, directory }
}

const hasCommit = (commit: string): boolean => {
  try {
    execFileSync("git", ["-C", root, "cat-file", "-e", `${commit}^{commit}`], { stdio: "ignore" })
    return true
  } catch {
    return false
  }
}
