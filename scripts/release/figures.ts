/** Finds the published figures that a release must measure again, and the misses that prevent it. */

/** A part of `bench/all/figures.json`. */
interface Part {
  readonly commit: string
  readonly runs?: number
  readonly misses?: ReadonlyArray<string>
}

/** The benchmarks publish medians of this many runs. */
const runsMin = 3

/** Returns the names of the parts that measured another product, missed a target, or have too few runs. */
export const partsToMeasure = (
  figures: Readonly<Record<string, Part>>,
  hasSameProduct: (commit: string) => boolean
): ReadonlyArray<string> =>
  Object.entries(figures)
    .filter(([, { commit, misses = [], runs = runsMin }]) =>
      !hasSameProduct(commit) || misses.length > 0 || runs < runsMin
    )
    .map(([name]) => name)

/** Returns the recorded misses for which `bench/all/AcceptedMisses.ts` had no reason. */
export const missesIn = (figures: Readonly<Record<string, Part>>): ReadonlyArray<string> =>
  Object.entries(figures).flatMap(([name, { misses = [] }]) => misses.map((miss) => `${name}: ${miss}`))
