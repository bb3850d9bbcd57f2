/** Finds the published figures that were not measured for this release. */

/** The parts of `bench/all/figures.json`. */
type Figures = Readonly<Record<string, { readonly commit: string }>>

/** Returns a warning that names each part whose commit does not contain the previous release, or null if all do. */
export const outdatedFiguresWarning = (
  figures: Figures,
  previousRelease: string,
  containsPreviousRelease: (commit: string) => boolean
): string | null => {
  const lines = Object.entries(figures)
    .filter(([, { commit }]) => !containsPreviousRelease(commit))
    .map(([part, { commit }]) => `  ${part}, measured at ${commit}: npm run bench -- all --part ${part}`)
  return lines.length === 0 ? null : [`Warning: these figures predate release ${previousRelease}:`, ...lines].join("\n")
}
