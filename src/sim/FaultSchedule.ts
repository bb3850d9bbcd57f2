/**
 * The fault schedule. It is generated before the run and is plain data, so both harnesses can run the same schedule, a
 * failing run can be repeated with fewer faults, and a regression file can store it.
 *
 * A fault selects its nodes by fractions from 0 to 1, so it applies to a cluster of any size.
 */
import type { Rng } from "./Rng.ts"

export const faultKinds = [
  "crash",
  "crash-leader",
  "crash-all",
  "partition",
  "isolate-leader",
  "cut-link",
  "cut-one-way",
  "flap",
  "heal",
  "pause",
  "pause-leader",
  "slow-disk",
  "full-disk",
  "clock-back",
  "wipe"
] as const

export type FaultKind = (typeof faultKinds)[number]

export interface Fault<Kind extends string = FaultKind> {
  readonly atMillis: number
  readonly kind: Kind
  /** The affected node, and the second node of a link fault, as fractions from 0 to 1. */
  readonly node: number
  readonly other: number
  /** How long the fault lasts, if it ends by itself. */
  readonly millis: number
}

/** Generates faults at random intervals until `untilMillis`. */
export const drawFaults = <Kind extends string>(
  rng: Rng,
  options: { readonly kinds: ReadonlyArray<Kind>; readonly gapMillisMax: number; readonly untilMillis: number }
): ReadonlyArray<Fault<Kind>> => {
  const faults: Array<Fault<Kind>> = []
  let atMillis = 0
  while (true) {
    atMillis += Math.ceil(rng.next() * options.gapMillisMax)
    if (atMillis >= options.untilMillis) return faults
    const kind = rng.pick(options.kinds)
    const [node, other] = [share(rng), share(rng)]
    faults.push({ atMillis, kind, node, other, millis: rng.between(50, kind === "slow-disk" ? 2000 : 600) })
  }
}

/** Returns a random fraction from 0 to 1, with three decimal places to keep stored scenarios readable. */
const share = (rng: Rng): number => rng.between(0, 999) / 1000

/** Selects an element by a fraction from 0 to 1. */
export const pickAt = <A>(from: ReadonlyArray<A>, at: number): A => {
  const picked = from[Math.min(from.length - 1, Math.floor(at * from.length))]
  if (picked === undefined) throw new Error("cannot pick from an empty list")
  return picked
}

/** Assigns each of `count` nodes to one side of a partition. */
export const sideOf = (count: number, { node, other }: Fault<string>): ReadonlyArray<boolean> => {
  const bits = Math.floor(node * 1000) ^ (Math.floor(other * 1000) << 3)
  return Array.from({ length: count }, (_, at) => ((bits >> at) & 1) === 1)
}
