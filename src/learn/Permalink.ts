/**
 * Encodes a scenario in a URL fragment: the seed, the current time, and the timed user actions. The simulation is
 * deterministic, so the link reproduces the same state for everyone.
 */
import type { TimedAction } from "./ActionTimeline.ts"
import type { UserAction } from "./UserActions.ts"

export interface Scenario {
  readonly seed: number
  readonly time: number
  readonly script: ReadonlyArray<TimedAction>
}

export const encode = ({ script, seed, time }: Scenario): string =>
  [seed, time, script.map(({ at, action }) => [at, ...action].join("-")).join("_")].join("/")

/** Decodes a permalink. Returns null if it is malformed or its scenario would take too long to replay. */
export const decode = (text: string): Scenario | null => {
  const [seed = "", time = "", script = ""] = text.split("/")
  if (!/^\d{1,9}$/.test(seed) || !isTime(time)) return null
  const all = script.split("_").filter((one) => one !== "").map((one) => one.split("-"))
  if (all.length > 1000 || !all.every(([at = ""]) => isTime(at))) return null
  return {
    seed: Number(seed),
    time: Number(time),
    script: all.map(([at, verb = "", ...to]) => ({ at: Number(at), action: [verb, ...to] satisfies UserAction }))
  }
}

const timeMax = 600_000

const isTime = (text: string): boolean => /^\d{1,6}(\.\d{1,2})?$/.test(text) && Number(text) <= timeMax
