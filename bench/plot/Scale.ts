/**
 * Maps values to coordinates on a logarithmic axis, where equal ratios are equal distances.
 */

export interface Scale {
  readonly at: (value: number) => number
  /** The values that get a grid line and a label. */
  readonly ticks: ReadonlyArray<number>
}

/** An axis between two coordinates that covers all values. Ticks are 1, 2 and 5 times a power of ten. */
export const logarithmic = (values: ReadonlyArray<number>, first: number, last: number): Scale => {
  const known = values.filter((value) => value > 0 && Number.isFinite(value))
  const steps = roundNumbers(Math.min(...known), Math.max(...known))
  const [low = 1, high = 10] = [steps[0], steps.at(-1)]
  const span = Math.log(high / low) || 1
  // If the labels would overlap, keep only the powers of ten.
  const ticks = steps.length > ticksMax ? steps.filter((step) => step.toExponential().startsWith("1e")) : steps
  return { at: (value) => first + (last - first) * Math.log(value / low) / span, ticks }
}

const ticksMax = 10

/** Returns the round tick values that cover the range from the minimum to the maximum. */
const roundNumbers = (least: number, greatest: number): ReadonlyArray<number> => {
  const all: Array<number> = []
  for (let power = Math.floor(Math.log10(least)); power <= Math.ceil(Math.log10(greatest)); power++) {
    for (const factor of [1, 2, 5]) all.push(Number((factor * 10 ** power).toPrecision(1)))
  }
  const from = all.findLastIndex((step) => step <= least)
  const to = all.findIndex((step) => step >= greatest)
  return all.slice(from, to + 1)
}

export const tickText = (value: number): string =>
  value >= 1000 ? `${Number((value / 1000).toPrecision(3))}k` : String(Number(value.toPrecision(3)))
