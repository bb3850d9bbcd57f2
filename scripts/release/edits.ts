/**
 * The edits that replace a clone's names and installation instructions with the published ones. They are applied only
 * to a staging copy. An edit that changes no file is an error, so a change to the sources cannot silently disable it.
 */
import { globSync, readFileSync } from "node:fs"
import { dirname, join } from "node:path"
import type { Coordinates } from "./Coordinates.ts"
import { withAbsoluteLinks } from "./notes.ts"

export interface Edit {
  readonly glob: string
  readonly subject: string
  readonly apply: (text: string, path: string) => string
}

/** Returns the new text of each changed file, by its path relative to `root`. */
export const editedFiles = (root: string, edits: ReadonlyArray<Edit>): ReadonlyMap<string, string> => {
  const files = new Map<string, string>()
  for (const { apply, glob, subject } of edits) {
    let hasMatched = false
    for (const path of globSync(glob, { cwd: root })) {
      const text = files.get(path) ?? readFileSync(join(root, path), "utf8")
      const edited = apply(text, path)
      if (edited === text) continue
      files.set(path, edited)
      hasMatched = true
    }
    if (!hasMatched) throw new Error(`${glob} does not contain ${subject}. Update scripts/release/edits.ts.`)
  }
  return files
}

const replace = (glob: string, pattern: RegExp, replacement: string): Edit => ({
  glob,
  subject: String(pattern),
  apply: (text) => text.replace(pattern, replacement)
})

/** Registries show a README without the files around it. */
const absoluteLinks = (glob: string, files: string): Edit => ({
  glob,
  subject: "a relative link",
  apply: (text, path) => withAbsoluteLinks(text, `${files}/${dirname(path)}`)
})

export const npm = ({ url }: Coordinates): ReadonlyArray<Edit> => [
  // npm's provenance check compares this address with the repository that runs the workflow.
  replace("package.json", /^ {2}"license":/m, `  "repository": { "type": "git", "url": "git+${url}.git" },\n$&`),
  replace("README.md", / next to the clone/, ""),
  replace("README.md", /^\(cd \.\.\/holdfast .*\.tgz$/m, "npm install holdfast")
]

export const python = ({ files, url }: Coordinates): ReadonlyArray<Edit> => [
  replace(
    "clients/python/pyproject.toml",
    /^\[tool\./m,
    `[project.urls]\nRepository = "${url}"\nChangelog = "${files}/CHANGELOG.md"\n\n$&`
  ),
  replace("clients/python/README.md", /^pip install \.\/clients\/python.*/m, "pip install holdfast-client"),
  absoluteLinks("clients/python/README.md", files)
]

const goModEdit = /^go mod edit (?:.*\\\n)*.*/m

export const go = ({ goModule, version }: Coordinates): ReadonlyArray<Edit> => [
  replace("clients/go/**/go.mod", /^module holdfast/, `module ${goModule}`),
  replace("clients/go/kubernetes/go.mod", /holdfast v0\.0\.0/, `${goModule} v${version}`),
  replace("clients/go/kubernetes/go.mod", /\nreplace holdfast .*\n/, ""),
  replace(
    "clients/go/**/*.{go,md}",
    /(?<=^(?:import |import \([^)]*\t)(?:[\w.]+ )?")holdfast(?=["/])/gm,
    goModule
  ),
  replace("clients/go/README.md", goModEdit, `go get ${goModule}`),
  replace("clients/go/kubernetes/README.md", goModEdit, `go get ${goModule}/kubernetes`)
]

/** What Central requires in addition to the POM of a clone. Without the attributes, modules append their names. */
const centralMetadata = ({ url, version }: Coordinates): string => `
  <description>Java clients for the Holdfast distributed lock service.</description>
  <url>${url}</url>
  <developers>
    <developer>
      <name>The Holdfast authors</name>
      <url>${url}</url>
    </developer>
  </developers>
  <scm child.scm.url.inherit.append.path="false" child.scm.connection.inherit.append.path="false"
      child.scm.developerConnection.inherit.append.path="false">
    <url>${url}</url>
    <connection>scm:git:${url}.git</connection>
    <developerConnection>scm:git:${url}.git</developerConnection>
    <tag>v${version}</tag>
  </scm>`

export const java = (coordinates: Coordinates): ReadonlyArray<Edit> => [
  replace("clients/java/{,*/}pom.xml", /(?<=<groupId>)holdfast(?=<)/g, coordinates.mavenGroup),
  replace("clients/java/client/pom.xml", /(?<=<artifact>)holdfast(?=:)/, coordinates.mavenGroup),
  replace("clients/java/pom.xml", /<project /, `$&child.project.url.inherit.append.path="false"\n    `),
  replace("clients/java/pom.xml", /\n {2}<licenses>/, `${centralMetadata(coordinates)}$&`),
  replace("clients/java/pom.xml", /<name>MIT<\/name>/, `$&\n      <url>${coordinates.files}/LICENSE</url>`)
]

export const chartPath = "deploy/helm/holdfast"

export const chart = ({ charts, files, image, url }: Coordinates): ReadonlyArray<Edit> => [
  replace(`${chartPath}/Chart.yaml`, /^type:/m, `home: ${url}\nsources: [${url}]\n$&`),
  replace(`${chartPath}/values.yaml`, /(?<=^ {2}repository: )""/m, image),
  replace(`${chartPath}/README.md`, /(?<=`image\.repository` \| `")/, image),
  replace(
    `${chartPath}/README.md`,
    /holdfast \. (.*)\\\n +--set image\.repository=\S+ /,
    `holdfast ${charts}/holdfast $1`
  ),
  absoluteLinks(`${chartPath}/README.md`, files)
]
