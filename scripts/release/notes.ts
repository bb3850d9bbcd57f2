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

export const installationOf = ({ charts, goModule, image, mavenGroup, version }: Coordinates): string => `
### Installation

| package | command or coordinates |
| --- | --- |
| Server, CLI and TypeScript client | \`npm install holdfast@${version}\` |
| Python | \`pip install holdfast-client==${version}\` |
| Go | \`go get ${goModule}@v${version}\` |
| Go, for Kubernetes controllers | \`go get ${goModule}/kubernetes@v${version}\` |
| Java | \`${mavenGroup}:holdfast-client:${version}\` |
| Spring Boot | \`${mavenGroup}:holdfast-spring-boot-starter:${version}\` |
| Image | \`docker pull ${image}:${version}\` |
| Helm chart | \`helm install holdfast ${charts}/holdfast --version ${version}\` |
`
