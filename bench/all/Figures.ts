/**
 * The raw figures behind the performance page. Each part is stored with its command, the machine, the load average
 * before and after, and every run.
 */
import { readFileSync, writeFileSync } from "node:fs"
import type * as Backlog from "../backlog/Report.ts"
import type * as Features from "../features/Trials.ts"
import type * as Packages from "../gray/Packages.ts"
import type * as Gray from "../gray/Targets.ts"
import type { Machine } from "../lib/Machine.ts"
import type * as Ordinary from "../ordinary/Targets.ts"
import type * as Footprint from "../peers/Footprint.ts"
import type { Row } from "../peers/Peers.ts"
import type * as Scale from "../scale/Scale.ts"
import type * as Sites from "../sites/Targets.ts"
import type * as Standing from "../standing/Report.ts"
import type * as Start from "../start/Targets.ts"

/** The time without writes after one kind of event, in milliseconds. */
export interface Outage {
  readonly event: string
  readonly runs: number
  readonly p50: number
  readonly max: number
}

/** The results by part. */
export interface Results {
  readonly ordinary: Ordinary.Results
  readonly sites: ReadonlyArray<Sites.Row>
  readonly standing: ReadonlyArray<Standing.Row>
  readonly active: ReadonlyArray<Standing.Row>
  readonly restarts: ReadonlyArray<Standing.Row>
  readonly reconnects: ReadonlyArray<Standing.Row>
  readonly peers: ReadonlyArray<Row>
  readonly features: ReadonlyArray<Features.Row>
  readonly backlog: ReadonlyArray<Backlog.Row>
  readonly start: ReadonlyArray<Start.Row>
  readonly footprint: ReadonlyArray<Footprint.Row>
  readonly failover: ReadonlyArray<Outage>
  readonly scale: Scale.Results
  readonly gray: ReadonlyArray<Gray.Row>
  readonly routes: ReadonlyArray<Packages.Row>
}

export const parts = [
  "ordinary",
  "sites",
  "start",
  "peers",
  "features",
  "standing",
  "active",
  "restarts",
  "reconnects",
  "backlog",
  "failover",
  "gray",
  "routes",
  "footprint",
  "scale"
] as const
export type Part = typeof parts[number]

/** A published median needs this many runs. */
export const runsMin = 3

export const commandOf = (part: Part): string => `npm run bench -- all --part ${part}`

export interface Taken<Result> {
  readonly command: string
  readonly machine: Machine
  /** The one-minute load average. */
  readonly load: { readonly before?: number; readonly after: number }
  /** The share of the CPU time that the hypervisor gave to other machines. */
  readonly stealPercent?: number | undefined
  readonly at: string
  /** The version of the package at that commit. */
  readonly release: string
  readonly commit: string
  /** The duration of the load or the fault, if the page states it. */
  readonly seconds?: number | undefined
  /** The number of runs, if the part is repeated. */
  readonly runs?: number | undefined
  /** Describes each missed target that prevents a release. */
  readonly misses?: ReadonlyArray<string>
  /** The other missed targets, each with the reason for accepting it. */
  readonly acceptedMisses?: Readonly<Record<string, string>>
  readonly results: Result
}

export type Figures = { readonly [P in Part]?: Taken<Results[P]> }

const file = new URL("figures.json", import.meta.url)

/** Parts that have not been measured are absent. */
export const read = (): Figures => {
  try {
    return JSON.parse(readFileSync(file, "utf8"))
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") return {}
    throw error
  }
}

/** Rounds to five significant digits, which exceeds the precision of any measurement. */
export const write = (figures: Figures): void => {
  const rounded = (_: string, value: unknown) => typeof value === "number" ? Number(value.toPrecision(5)) : value
  writeFileSync(file, `${JSON.stringify(figures, rounded, 1)}\n`)
}
