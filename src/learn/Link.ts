/**
 * Encodes a scenario in a URL fragment: the seed, the current time, and the timed user actions. The simulation is
 * deterministic, so the link reproduces the same state for everyone.
 */
import type { Deed } from "./Deeds.ts"
import type { Done } from "./Story.ts"

export interface Situation {
  readonly seed: number
  readonly time: number
  readonly done: ReadonlyArray<Done>
}

export const encode = ({ done, seed, time }: Situation): string =>
  [seed, time, done.map(({ at, deed }) => [at, ...deed].join("-")).join("_")].join("/")

/** Null if the text is malformed, or describes a scenario that would take too long to replay. */
export const decode = (text: string): Situation | null => {
  const [seed = "", time = "", done = ""] = text.split("/")
  if (!/^\d{1,9}$/.test(seed) || !isTime(time)) return null
  const all = done.split("_").filter((one) => one !== "").map((one) => one.split("-"))
  if (all.length > 1000 || !all.every(([at = ""]) => isTime(at))) return null
  return {
    seed: Number(seed),
    time: Number(time),
    done: all.map(([at, verb = "", ...to]) => ({ at: Number(at), deed: [verb, ...to] satisfies Deed }))
  }
}

const timeMax = 600_000

const isTime = (text: string): boolean => /^\d{1,6}(\.\d{1,2})?$/.test(text) && Number(text) <= timeMax
