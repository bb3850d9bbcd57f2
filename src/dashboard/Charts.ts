/**
 * Charts of the last 15 minutes, drawn with uPlot. They adapt to the width and color scheme of the page.
 */
import { html } from "htm/preact"
import { h } from "preact"
import { useEffect, useMemo, useRef, useState } from "preact/hooks"
import uPlot from "uplot"
import { downsample, type Sample } from "./ClusterHistory.ts"
import { count, duration, timeOfDay } from "./Format.ts"

type Unit = "" | "/s" | "ms"

interface ChartSpec {
  readonly title: string
  readonly unit: Unit
  readonly series: ReadonlyArray<{
    readonly label: string
    /** The name of the CSS custom property that holds the line color. */
    readonly color: string
    readonly value: (sample: Sample) => number | null | undefined
  }>
}

const charts: ReadonlyArray<ChartSpec> = [{
  title: "Throughput",
  unit: "/s",
  series: [
    { label: "granted", color: "--accent", value: ({ rates }) => rates.grants },
    { label: "released", color: "--secondary", value: ({ rates }) => rates.releases },
    // No red line unless locks expire.
    { label: "expired", color: "--bad", value: ({ rates }) => rates.expiries || null }
  ]
}, {
  title: "Latency",
  unit: "ms",
  series: [
    { label: "commit", color: "--accent", value: ({ rates }) => rates.commitMs },
    { label: "disk write", color: "--secondary", value: ({ rates }) => rates.appendMs }
  ]
}, {
  title: "Locks",
  unit: "",
  series: [
    { label: "held", color: "--accent", value: ({ newest }) => newest?.heldCount },
    { label: "waiting", color: "--wait", value: ({ newest }) => newest?.waitingCount }
  ]
}, {
  title: "Wait time",
  unit: "ms",
  series: [
    { label: "longest", color: "--wait", value: ({ newest }) => newest?.longestWaitMs },
    { label: "mean until granted", color: "--secondary", value: ({ rates }) => rates.waitMs }
  ]
}]

const height = 140

interface Props {
  readonly samples: ReadonlyArray<Sample>
  /** If false, the legends show no value unless the user points at a time. */
  readonly isCurrent: boolean
}

export const Charts = ({ isCurrent, samples }: Props) => {
  const steps = downsample(samples)
  // Between two steps there is nothing new to draw.
  const stable = useMemo(() => steps, [steps[0]?.at, steps.length, steps.at(-1)?.at])
  return html`<div class="charts">${charts.map((spec) => h(Chart, { spec, isCurrent, samples: stable }))}</div>`
}

const Chart = ({ isCurrent, samples, spec }: Props & { readonly spec: ChartSpec }) => {
  const { series, title, unit } = spec
  const container = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot>(null)
  const [hoveredIndex, setHoveredIndex] = useState<number | null>(null)
  useEffect(() => {
    const element = container.current
    if (element === null) return undefined
    const create = () => {
      const data = plot.current?.data ?? dataOf(spec, samples)
      plot.current?.destroy()
      plot.current = new uPlot(optionsOf(element, spec, setHoveredIndex), data, element)
    }
    create()
    const observer = new ResizeObserver(() => plot.current?.setSize({ width: element.clientWidth, height }))
    observer.observe(element)
    const colorScheme = matchMedia("(prefers-color-scheme: dark)")
    colorScheme.addEventListener("change", create)
    return () => {
      observer.disconnect()
      colorScheme.removeEventListener("change", create)
      plot.current?.destroy()
      plot.current = null
    }
  }, [])
  useEffect(() => plot.current?.setData(dataOf(spec, samples)), [samples])
  const hovered = hoveredIndex === null ? undefined : samples[hoveredIndex]
  const shown = hovered ?? (isCurrent ? samples.at(-1) : undefined)
  const legend = series.map(({ color, label, value }) => ({ color, label, text: format(shown && value(shown), unit) }))
  return html`<section class="card chart">
    <div class="title"><h2>${title}</h2>${hovered && html`<span class="quiet">${timeOfDay(hovered.at * 1000)}</span>`}
      <div class="legend">${
        legend.map(({ color, label, text }) =>
          html`<span><i style=${{ background: `var(${color})` }}></i>${label} <b>${text}</b></span>`
        )
      }</div></div>
    <div ref=${container} role="img"
      aria-label=${`${title}: ${legend.map(({ label, text }) => `${label} ${text}`).join(", ")}`}></div>
  </section>`
}

const dataOf = ({ series }: ChartSpec, samples: ReadonlyArray<Sample>): uPlot.AlignedData => [
  samples.map(({ at }) => at),
  ...series.map(({ value }) => samples.map((sample) => value(sample) ?? null))
]

const format = (value: number | null | undefined, unit: Unit) => {
  if (value === null || value === undefined) return "–"
  if (unit === "ms" && value >= 1000) return duration(value).replace(/ 0 s$/, "")
  return unit === "" ? count(value) : `${count(Number(value.toPrecision(3)))} ${unit}`
}

/**
 * Returns the indexes of values that have no neighbors, which must be drawn as points instead of lines. Most values in
 * a quiet cluster are isolated.
 */
const isolatedPoints = ({ data }: uPlot, seriesIndex: number) => {
  const hasValue = (index: number) => typeof data[seriesIndex]?.[index] === "number"
  return [...data[0].keys()].filter((index) => hasValue(index) && !hasValue(index - 1) && !hasValue(index + 1))
}

/** The minimum span of the time axis. A shorter span would have no tick labels. */
const spanSecondsMin = 30

const timeTicks = [1, 5, 10, 15, 30, 60, 120, 300]

const countTicks = Array.from({ length: 8 }, (_, power) => [1, 2, 5].map((step) => step * 10 ** power)).flat()

/** The tick spacings for a duration axis, in milliseconds: round numbers of seconds, minutes, hours and days. */
const durationTicks = [0.0001, 0.0002, 0.0005, 0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 30]
  .concat([60, 120, 300, 600, 1800, 3600, 7200, 21_600, 86_400, 864_000]).map((seconds) => seconds * 1000)

/** A canvas cannot use `light-dark()`, so this resolves a custom property for the current color scheme. */
const resolveColor = (parent: HTMLElement, property: string) => {
  const probe = document.createElement("i")
  probe.style.color = `var(${property})`
  parent.append(probe)
  const { color } = getComputedStyle(probe)
  probe.remove()
  return color || "gray"
}

const optionsOf = (
  element: HTMLElement,
  { series, unit }: ChartSpec,
  onHover: (index: number | null) => void
): uPlot.Options => {
  const colorOf = (property: string) => resolveColor(element, property)
  const axis = { stroke: colorOf("--quiet"), grid: { stroke: colorOf("--line"), width: 1 }, ticks: { show: false } }
  return {
    width: element.clientWidth,
    height,
    padding: [8, 8, 0, 0],
    legend: { show: false },
    hooks: { setCursor: [({ cursor }) => onHover(cursor.idx ?? null)] },
    cursor: { drag: { x: false, y: false }, y: false, sync: { key: "time" } },
    scales: {
      x: {
        range: ({ data: [times] }) => {
          const last = times.at(-1) ?? 0
          return [Math.min(times[0] ?? 0, last - spanSecondsMin), last]
        }
      },
      y: { range: (_plot, _min, max) => [0, max > 0 ? max * 1.1 : 1] }
    },
    axes: [{
      ...axis,
      // A label at the right edge would be clipped.
      values: (plot, times) =>
        times.map((at) => plot.valToPos(at, "x") > plot.over.clientWidth - 24 ? "" : timeOfDay(at * 1000)),
      space: 72,
      size: 24,
      incrs: timeTicks
    }, {
      ...axis,
      size: (_plot, labels: Array<string> | null) =>
        20 + 7 * Math.max(4, ...(labels ?? []).map(({ length }) => length)),
      values: (_plot, values) => values.map((value) => format(value, unit)),
      ...(unit === "/s" ? {} : { incrs: unit === "ms" ? durationTicks : countTicks })
    }],
    series: [
      {},
      ...series.map(({ color, label }) => ({
        label,
        stroke: colorOf(color),
        width: 2,
        points: { show: true, size: 5, fill: colorOf(color), filter: isolatedPoints }
      }))
    ]
  }
}
