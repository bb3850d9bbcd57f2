/** Selects the npm tag of a release. Only `latest` becomes the default version in any registry. */
export const channelOf = (version: string, gitTags: ReadonlyArray<string>): "latest" | "next" | "backport" => {
  if (version.includes("-")) return "next"
  const isNewer = (tag: string) =>
    /^v\d+\.\d+\.\d+$/.test(tag) && tag.localeCompare(`v${version}`, "en", { numeric: true }) > 0
  return gitTags.some(isNewer) ? "backport" : "latest"
}
