/**
 * Extracts the release notes from the changelog, and makes their relative links absolute.
 */

/** Returns null if the changelog has no such section. `files` is the base URL of this release's files. */
export const notesOf = (changelog: string, version: string, files: string): string | null => {
  const section = changelog.split(/^## /m).find((text) => text.split(/\s/, 1)[0] === version)
  if (section === undefined) return null
  const text = section.slice(section.indexOf("\n")).trim()
  return `${text.replaceAll(/\]\((?!https?:)(?!#)/g, `](${files}/`)}\n`
}
