/**
 * `npm run release`: runs all checks, and writes the npm package, the Python wheel, the jars and the release notes to
 * `release/`. It publishes nothing. Pushing a tag does, through .github/workflows/release.yml, which runs the checks
 * itself and passes `--checked`.
 */
import { Effect } from "effect"
import { execFileSync } from "node:child_process"
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { optionsOf } from "../CommandLine.ts"
import { buildJavaRelease, missingJava, outdatedJavaFiles } from "../packages/maven.ts"
import { missingPython } from "../packages/tools.ts"
import { buildWheel } from "../packages/wheel.ts"
import { notesOf } from "./notes.ts"

const { checked } = optionsOf("npm run release [-- --checked]", { options: { checked: { type: "boolean" } } }).values

const root = join(import.meta.dirname, "../..")
const read = (file: string): string => readFileSync(join(root, file), "utf8")
const run = (command: string, ...args: ReadonlyArray<string>): void =>
  void execFileSync(command, args, { cwd: root, stdio: "inherit" })
const git = (...args: ReadonlyArray<string>): string =>
  execFileSync("git", args, { cwd: root, encoding: "utf8" }).trim()

const { version }: { readonly version: string } = JSON.parse(read("package.json"))
const tag = `v${version}`
// GitHub Actions sets these environment variables.
const {
  GITHUB_REF_NAME: pushed = tag,
  GITHUB_REPOSITORY: repository,
  GITHUB_SERVER_URL: server = "https://github.com"
} = process.env
const notes = notesOf(read("CHANGELOG.md"), version, repository ? `${server}/${repository}/blob/${tag}` : ".")

/** Returns a message that says what prevents the release, and how to fix it. */
const releaseBlocker = (): string | null => {
  if (notes === null) {
    return `CHANGELOG.md has no section \`## ${version}\`. Rename its \`Unreleased\` section, or set the ` +
      "next version with `npm version --no-git-tag-version`."
  }
  if (pushed !== tag) return `The tag is ${pushed}, but package.json has version ${version}. Tag it ${tag}.`
  if (!read("clients/python/pyproject.toml").includes(`\nversion = "${version}"\n`)) {
    return `Set the version in clients/python/pyproject.toml to ${version}.`
  }
  const outdated = outdatedJavaFiles(version)
  if (outdated.length > 0) return `Set the version in ${outdated.join(", ")} to ${version}.`
  const java = missingJava().join(" and ")
  if (java !== "") return `Building the jars needs ${java}.`
  const [python] = missingPython("pip")
  if (python !== undefined) return `Building the wheel needs ${python}.`
  if (checked) return null
  if (git("status", "--porcelain") !== "") return "There are uncommitted changes. Commit them first."
  return git("tag", "--list", tag) === "" ? null : `${tag} is already released. Raise the version in package.json.`
}

const why = releaseBlocker()
if (why !== null) {
  console.error(why)
  process.exit(1)
}
if (!checked) {
  run(".ci/run")
  run("bash", ".ci/nightly", "compatibility")
}

const release = join(root, "release")
rmSync(release, { recursive: true, force: true })
mkdirSync(release)
run("npm", "pack", "--silent", "--pack-destination", release)
await Effect.runPromise(buildWheel(release))
await Effect.runPromise(buildJavaRelease(release, version))
writeFileSync(join(release, "notes.md"), notes ?? "")
console.log(`release/ contains ${readdirSync(release).join(", ")}.`)
if (!checked) console.log(`To publish them: git tag ${tag} && git push origin ${tag}`)
