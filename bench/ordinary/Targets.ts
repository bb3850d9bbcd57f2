/**
 * The results of the ordinary benchmark, their table, and the targets that they must meet.
 */
import { ratio, spread } from "../lib/Measured.ts"

/** CPU is the total of three nodes, in percent of one core. */
export interface Figures {
  readonly p50Ms: number
  readonly p90Ms: number
  readonly p99Ms: number
  readonly cpuPercent: number
  readonly idleCpuPercent: number
}

const phases = ["first minute", "warm"] as const
type Phase = typeof phases[number]

/** The reference for the idle CPU. It stays fixed, so that rises add up across releases. */
export const idleBaseline = "0.8.0"

export interface Run extends Readonly<Record<Phase, Readonly<Record<"holdfast" | "etcd", Figures>>>> {
  /** In the first minute of nodes of `idleBaseline`. */
  readonly baselineIdleCpuPercent: number
}

export interface Results {
  /** The product and its version. */
  readonly etcd: string
  readonly runs: ReadonlyArray<Run>
}

const toEtcd = (runs: Results["runs"], phase: Phase, figure: keyof Figures): number =>
  ratio(runs.map((run) => run[phase].holdfast[figure]), runs.map((run) => run[phase].etcd[figure])).median

const idleToBaseline = (runs: Results["runs"]): number =>
  ratio(runs.map((run) => run["first minute"].holdfast.idleCpuPercent), runs.map((run) => run.baselineIdleCpuPercent))
    .median

/** `bench/README.md` has the reasons. */
const targets: ReadonlyArray<readonly [name: string, ratioOf: (runs: Results["runs"]) => number, max: number]> = [
  ["p50 in the first minute, relative to etcd", (runs) => toEtcd(runs, "first minute", "p50Ms"), 1.5],
  ["warm p50, relative to etcd", (runs) => toEtcd(runs, "warm", "p50Ms"), 1.1],
  ["warm CPU, relative to etcd", (runs) => toEtcd(runs, "warm", "cpuPercent"), 1.25],
  [`idle CPU in the first minute, relative to ${idleBaseline}`, idleToBaseline, 0.7]
]

/** Compares the median of each ratio with its target. */
export const verdictsOf = ({ runs }: Results): ReadonlyArray<{ readonly text: string; readonly isMet: boolean }> =>
  targets.map(([name, ratioOf, max]) => ({
    text: `${name}: ${ratioOf(runs).toFixed(2)}, target ${max}`,
    isMet: ratioOf(runs) <= max
  }))

export const misses = (results: Results): ReadonlyArray<string> =>
  verdictsOf(results).flatMap(({ isMet, text }) => isMet ? [] : [text])

const titles: Readonly<Record<keyof Figures, string>> = {
  p50Ms: "p50 ms",
  p90Ms: "p90 ms",
  p99Ms: "p99 ms",
  cpuPercent: "nodes' CPU %",
  idleCpuPercent: "idle CPU %"
}

export const loadFigures = ["p50Ms", "p90Ms", "p99Ms", "cpuPercent"] as const

/** The header, and the medians of each phase and system. */
export const tableOf = (
  { etcd, runs }: Results,
  figures: ReadonlyArray<keyof Figures>
): ReadonlyArray<ReadonlyArray<string>> => [
  ["nodes", "system", ...figures.map((figure) => titles[figure])],
  ...phases.flatMap((phase) => {
    const median = (system: "holdfast" | "etcd", figure: keyof Figures) =>
      spread(runs.map((run) => run[phase][system][figure])).median.toFixed(1)
    const withRatio = (figure: keyof Figures) =>
      `${median("holdfast", figure)} (${toEtcd(runs, phase, figure).toFixed(2)}×)`
    return [
      [phase, "Holdfast", ...figures.map(withRatio)],
      [phase, etcd, ...figures.map((figure) => median("etcd", figure))]
    ]
  })
]
