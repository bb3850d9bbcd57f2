/**
 * Extracts the release notes from the changelog, and makes their relative links absolute.
 */

/** Returns a version's changelog section, or null if there is none. `files` is the base URL of the release's files. */
export const notesOf = (changelog: string, version: string, files: string): string | null => {
  const section = changelog.split(/^## /m).find((text) => text.split(/\s/, 1)[0] === version)
  if (section === undefined) return null
  const text = section.slice(section.indexOf("\n")).trim()
  return `${text.replaceAll(/\]\((?!https?:)(?!#)/g, `](${files}/`)}\n`
}
