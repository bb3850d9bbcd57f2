/** The release notes: the changelog's section with absolute links, and the installation commands. */
import type { Coordinates } from "./Coordinates.ts"

/** `directory` is the URL of the directory that contains the Markdown file. */
export const withAbsoluteLinks = (markdown: string, directory: string): string =>
  markdown.replaceAll(/(?<=\]\()(?!https?:|#)[^)\s]+(?=\))/g, (link) => new URL(link, `${directory}/`).href)

/** Returns a version's changelog section, or null if there is none. `files` is the base URL of the release's files. */
export const notesOf = (changelog: string, version: string, files: string): string | null => {
  const section = changelog.split(/^## /m).find((text) => text.split(/\s/, 1)[0] === version)
  if (section === undefined) return null
  return `${withAbsoluteLinks(section.slice(section.indexOf("\n")).trim(), files)}\n`
}

/** The registries that the owner must set up, and whose upload may be skipped. */
export const optionalRegistries = ["npm", "python", "java"]

/** The READMEs of the npm and Python packages recommend their names, so the workflow attaches them only if uploaded. */
const alternativeTo = (registry: string): string =>
  registry === "java" ? "Attached to this release" : "Not published. Install it from a clone"

/** Anyone can register the name of a package that was not uploaded, so the notes must not recommend it. */
export const installationOf = (coordinates: Coordinates, uploaded: ReadonlyArray<string>): string => {
  const { charts, goModule, image, mavenGroup, version } = coordinates
  const missing = new Set(optionalRegistries.filter((registry) => !uploaded.includes(registry)))
  const row = (registry: string, name: string, command: string) =>
    `| ${name} | ${missing.has(registry) ? alternativeTo(registry) : `\`${command}\``} |`
  return `
### Installation

| package | command or coordinates |
| --- | --- |
| Server and CLI, without Node | The attached \`.deb\`, \`.rpm\` or archive. \`SHA256SUMS\` has their checksums |
${row("npm", "Server, CLI and TypeScript client", `npm install holdfast@${version}`)}
${row("python", "Python", `pip install holdfast-client==${version}`)}
${row("go", "Go", `go get ${goModule}@v${version}`)}
${row("go", "Go, for Kubernetes controllers", `go get ${goModule}/kubernetes@v${version}`)}
${row("java", "Java", `${mavenGroup}:holdfast-client:${version}`)}
${row("java", "Spring Boot", `${mavenGroup}:holdfast-spring-boot-starter:${version}`)}
${row("image", "Image", `docker pull ${image}:${version}`)}
${row("chart", "Helm chart", `helm install holdfast ${charts}/holdfast --version ${version}`)}
`
}
