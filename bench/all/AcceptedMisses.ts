/** The missed targets that do not prevent a release. Each has a bound, so that it cannot hide a further regression. */
import type { Part } from "./Figures.ts"

interface AcceptedMiss {
  readonly part: Part
  /** Matches the description of the miss, and captures the measured value. */
  readonly miss: RegExp
  readonly atMost: number
  readonly reason: string
}

const acceptedMisses: ReadonlyArray<AcceptedMiss> = [
  {
    part: "ordinary",
    miss: /^warm p50, relative to etcd: ([\d.]+),/,
    atMost: 1.25,
    reason: "The nodes met this target on Node 24, and miss it on Node 26. The cause is not known."
  },
  {
    part: "start",
    miss: /^`holdfast run NAME -- true` needs ([\d.]+) MB,/,
    atMost: 86,
    reason: "The command met this target on Node 24, and needs 85 MB on Node 26."
  }
]

/** Separates the accepted misses of a part, each with its reason, from the others. */
export const classify = (part: Part, all: ReadonlyArray<string>) => {
  const [misses, accepted]: [Array<string>, Record<string, string>] = [[], {}]
  for (const miss of all) {
    const entry = acceptedMisses.find((it) => it.part === part && Number(it.miss.exec(miss)?.[1]) <= it.atMost)
    if (entry === undefined) misses.push(miss)
    else accepted[miss] = entry.reason
  }
  return { misses, accepted }
}
