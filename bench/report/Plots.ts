/**
 * Draws the plots of the benchmark report, keyed by file name.
 */
import type { Figures, Results } from "../all/Figures.ts"
import { spread } from "../lib/Measured.ts"
import * as Bars from "../plot/Bars.ts"

export const draw = ({ peers }: Figures): ReadonlyArray<readonly [name: string, svg: string]> =>
  peers === undefined ? [] : [["peers.svg", systems(peers.results)]]

const systems = (rows: Results["peers"]): string =>
  Bars.draw({
    title: "Throughput, interleaved runs on one machine",
    unit: "cycles/s (log scale)",
    groups: [...Map.groupBy(rows, ({ load }) => load)].map(([name, some]) => ({
      name,
      bars: some.map(({ runs, system }) => ({ name: system, value: spread(runs.map(({ perSecond }) => perSecond)) }))
    }))
  })
