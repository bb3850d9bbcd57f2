/**
 * Reads a CPU profile from a file and summarizes it by component and function.
 */
import { readFileSync } from "node:fs"
import { hottest, idle, type Share, shares } from "./Components.ts"
import { selfTimes } from "./CpuProfile.ts"

export interface Summary {
  /** The process's CPU utilization, as a fraction of one core. */
  readonly busy: number
  readonly layers: ReadonlyArray<Share>
  readonly functions: ReadonlyArray<Share>
}

export const read = (path: string): Summary => {
  const times = selfTimes(JSON.parse(readFileSync(path, "utf8")))
  const layers = shares(times).filter(({ name }) => name !== idle)
  return { busy: layers.reduce((sum, { share }) => sum + share, 0), layers, functions: hottest(times, functionsShown) }
}

const functionsShown = 8
