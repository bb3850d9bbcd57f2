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
    "{clients/go/**/*.{go,md},examples/*/*.go}",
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

const java = (coordinates: Coordinates): ReadonlyArray<Edit> => [
  replace("clients/java/{,*/}pom.xml", /(?<=<groupId>)holdfast(?=<)/g, coordinates.mavenGroup),
  replace("clients/java/client/pom.xml", /(?<=<artifact>)holdfast(?=:)/, coordinates.mavenGroup),
  replace("clients/java/pom.xml", /<project /, `$&child.project.url.inherit.append.path="false"\n    `),
  replace("clients/java/pom.xml", /\n {2}<licenses>/, `${centralMetadata(coordinates)}$&`),
  replace("clients/java/pom.xml", /<name>MIT<\/name>/, `$&\n      <url>${coordinates.files}/LICENSE</url>`),
  replace("clients/java/{,*/}README.md", /(?<=<groupId>)holdfast(?=<)/g, coordinates.mavenGroup),
  replace("clients/java/README.md", /Run `mvn install .*:$/m, "Add this dependency:"),
  replace("clients/java/README.md", /^A published release has another group ID.*\n\n/m, ""),
  replace("clients/java/README.md", /(?<=\[Start a cluster)(\].*? in) this/, " and install the client$1 that"),
  replace("clients/java/README.md", /-cp client\/target\/\S+/, "-cp 'lib/*'"),
  replace("clients/java/*/README.md", / Run `mvn install .*,\n\[start/, "\n[Start")
]

export const chartPath = "deploy/helm/holdfast"

const chart = ({ charts, files, image, url }: Coordinates): ReadonlyArray<Edit> => [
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

const [quickstart, deployment] = ["docs/start/quickstart.md", "docs/operate/deploy.md"]

const gettingStarted = ({ goModule, mavenGroup, version }: Coordinates): ReadonlyArray<Edit> => [
  replace(
    "{README.md,docs/**/*.md}",
    /(\(cd \.\.\/holdfast .*\) && )?npm install \.\.\/\S+\.tgz/g,
    "npm install holdfast"
  ),
  replace("{README.md,docs/start/*.md}", / next to (the clone|`holdfast`, your clone( of the repository)?)/g, ""),
  replace("README.md", /^In a clone of this repository:/m, "In an empty directory:"),
  replace("README.md", /npm ci && npm start +/, "npm install holdfast && npx holdfast dev    "),
  replace("README.md", / +# uses the same ports as npm start.*/, ""),
  replace("README.md", /npm start/g, "holdfast dev"),
  replace("README.md", /npm run (?=node\d)/g, "npx holdfast start --profile "),
  replace("README.md", /^To run the checks [^]*?^```\n\n/m, ""),
  replace(quickstart, /Install it from a clone/, "Install it"),
  replace(quickstart, /^npm ci && .*/m, "npm install --global holdfast"),
  // The upload to PyPI may be skipped or fail, and anyone could then register the name.
  replace(quickstart, /\.\.\/holdfast(\/clients\/python)/, `"$$(npm root --global)/holdfast$1"`),
  replace(quickstart, /go mod edit [^`]*/, `go get ${goModule}`),
  replace(
    quickstart,
    /mvn -f [^`]*/,
    `mvn dependency:copy -Dartifact=${mavenGroup}:holdfast-client:${version} -DoutputDirectory=lib`
  )
]

const operations = ({ charts, image, url, version }: Coordinates): ReadonlyArray<Edit> => [
  replace(deployment, /To build them in a clone.*`, with/, `Download them from ${url}/releases, with`),
  replace(deployment, /(?<=npm install --global )\S+\.tgz`, from `npm pack/, "holdfast"),
  replace(deployment, /(?<=COPY --from=)holdfast/g, `${image}:${version}`),
  replace(deployment, /^The image is not in a public registry.*/m, "Pull the image:"),
  replace(deployment, /^npm ci && npm pack && docker build .*/m, `docker pull ${image}:${version}`),
  replace(deployment, /; `--build-arg BASE[^.]*/, ""),
  replace(deployment, /(?<=\\\n +)holdfast(?= start)/, `${image}:${version}`),
  replace(deployment, /^\[`compose\.yaml`\]/m, "In a clone of the repository, $&"),
  replace("docs/operate/kubernetes.md", /^The chart in a clone has no default image, so build one\. /m, ""),
  replace("docs/operate/kubernetes.md", /^npm ci && .*\n/m, ""),
  replace(
    "docs/operate/kubernetes.md",
    /(?<=^ *helm .*)deploy\/helm\/holdfast/gm,
    `${charts}/holdfast --version ${version}`
  ),
  replace("docs/operate/kubernetes.md", /\. Only the image is required\.\nimage: .*/, "")
]

/** The package contains the manual, the chart and the clients' sources. Python's keep the instructions of a clone. */
export const npm = (coordinates: Coordinates): ReadonlyArray<Edit> => [
  // npm compares this address with the repository that runs the workflow.
  replace(
    "package.json",
    /^ {2}"license":/m,
    `  "repository": { "type": "git", "url": "git+${coordinates.url}.git" },\n$&`
  ),
  ...[gettingStarted, operations, chart, go, java].flatMap((edits) => edits(coordinates))
]
