/** Decides whether the seeds with a statistical violation (`Properties.ts`) are more frequent than ADR 21 states. */

/** The share of seeds that may have such a violation. About half as many do. */
const rateMax = 1 / 500

/** The chance that a run fails although the rate is not exceeded: once in 27 years of nightly runs. */
const falseAlarmChance = 1e-4

/** Returns the number of violating seeds that a run may have, from the binomial distribution. */
export const toleratedAmong = (seeds: number): number => {
  let chanceOfCount = (1 - rateMax) ** seeds
  let chanceOfMore = 1 - chanceOfCount
  let count = 0
  for (; chanceOfMore > falseAlarmChance; count++) {
    chanceOfCount *= (seeds - count) / (count + 1) * rateMax / (1 - rateMax)
    chanceOfMore -= chanceOfCount
  }
  return count
}
