/**
 * `npm run release -- ADDRESS` runs the benchmarks and all checks, and writes every artifact and the list of changes to
 * `release/`. It publishes nothing. Pushing a tag does, through .github/workflows/release.yml, which runs the checks
 * itself and passes `--checked`.
 */
import { Effect } from "effect"
import { execFileSync, spawnSync } from "node:child_process"
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { optionsOf, usageError } from "../CommandLine.ts"
import { missingJava, outdatedJavaFiles } from "../packages/maven.ts"
import { missingPython, root } from "../packages/tools.ts"
import { buildArtifacts } from "./artifacts.ts"
import { channelOf } from "./channel.ts"
import { coordinatesOf } from "./Coordinates.ts"
import { chartPath } from "./edits.ts"
import { missesIn, partsToMeasure } from "./figures.ts"
import { notesOf } from "./notes.ts"

const usage = "npm run release -- https://HOST/OWNER/NAME [--checked] [--platform OS/ARCH,…] [--base-image IMAGE]"
const { positionals, values: { "base-image": baseImage, checked, platform: platforms } } = optionsOf(usage, {
  allowPositionals: true,
  options: {
    checked: { type: "boolean" },
    platform: { type: "string", default: `linux/${process.arch === "x64" ? "amd64" : process.arch}` },
    "base-image": { type: "string" }
  }
})

const read = (file: string): string => readFileSync(join(root, file), "utf8")
const run = (command: string, ...args: ReadonlyArray<string>): void =>
  void execFileSync(command, args, { cwd: root, stdio: "inherit" })
const git = (...args: ReadonlyArray<string>): string =>
  execFileSync("git", args, { cwd: root, encoding: "utf8" }).trim()

const { version }: { readonly version: string } = JSON.parse(read("package.json"))
const tag = `v${version}`
// GitHub Actions sets this variable.
const { GITHUB_REF_NAME: pushed = tag } = process.env
const coordinates = coordinatesOf(positionals.join(" "), version) ?? usageError(usage, "Pass the repository's address.")
const notes = notesOf(read("CHANGELOG.md"), version, coordinates.files)
const figures = JSON.parse(read("bench/all/figures.json"))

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
  if (!read("clients/go/report.go").includes(`libraryVersion = "${version}"`)) {
    return `Set libraryVersion in clients/go/report.go to ${version}.`
  }
  const outdated = outdatedJavaFiles(version)
  if (outdated.length > 0) return `Set the version in ${outdated.join(", ")} to ${version}.`
  if (!read(`${chartPath}/Chart.yaml`).includes(`\nversion: ${version}\nappVersion: ${version}\n`)) {
    return `Set version and appVersion in ${chartPath}/Chart.yaml to ${version}.`
  }
  const programs = ["buildah", "gofmt", "helm"].filter((program) => spawnSync(program, ["--help"]).error !== undefined)
  const missing = [...missingJava(), ...missingPython("ensurepip"), ...programs]
  if (missing.length > 0) return `Install ${missing.join(", ")}. See .ci/install.`
  if (git("status", "--porcelain") !== "") return "There are uncommitted changes. Commit them first."
  // Without `--checked`, the parts with a miss are measured again.
  if (checked) return missesIn(figures).map((miss) => `Missed in ${miss}`).join("\n") || null
  return git("tag", "--list", tag) === "" ? null : `${tag} is already released. Raise the version in package.json.`
}

const why = releaseBlocker()
if (why !== null) {
  console.error(why)
  process.exit(1)
}
const parts = partsToMeasure(
  figures,
  (commit) =>
    spawnSync("git", ["diff", "--quiet", commit, "--", "src", "clients", ":!*.md"], { cwd: root }).status === 0
)
if (parts.length > 0) console.error(`These figures are outdated, preliminary or miss a target: ${parts.join(", ")}.`)
if (parts.length > 0 && !checked) {
  run("npm", "run", "bench", "--", "all", ...parts.flatMap((part) => ["--part", part]))
  console.error("Compare README.md with the new figures in docs/performance.md, commit, and run this command again.")
  process.exit(1)
}
if (!checked) {
  run(".ci/run")
  run("bash", ".ci/nightly", "compatibility", "release")
}

const output = join(root, "release")
rmSync(output, { recursive: true, force: true })
await Effect.runPromise(buildArtifacts({ coordinates, output, platforms, baseImage }))
writeFileSync(join(output, "changes.md"), notes!)
writeFileSync(join(output, "channel"), `${channelOf(version, git("tag", "--list").split("\n"))}\n`)
writeFileSync(join(output, "coordinates.json"), `${JSON.stringify(coordinates, null, 2)}\n`)
if (!checked) console.log(`To publish the release: git tag ${tag} && git push origin ${tag}`)
