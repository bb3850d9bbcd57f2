/**
 * The leader history: one bar per node, colored by role, with a line at the start of each term.
 */
import { html } from "htm/preact"
import { useEffect, useRef, useState } from "preact/hooks"
import { type Role, type Sample, termChanges } from "./ClusterHistory.ts"
import { plural, timeOfDay } from "./Format.ts"
import type { Members } from "./Health.ts"

type Samples = ReadonlyArray<Sample>

/** The minimum time span of the chart, so that the bars of a new cluster visibly grow. */
const spanSecondsMin = 120
const nameWidth = 64
const rowHeight = 26
const tickSpacingMin = 120

const legend: ReadonlyArray<Role> = ["LEADER", "STALE_LEADER", "FOLLOWER", "CANDIDATE", "DOWN"]

export const describeRole = (role: Role): string =>
  role === "PRE_CANDIDATE" ? "candidate" : role.toLowerCase().replace("_", " ")

interface Props {
  readonly nodes: Members
  readonly samples: Samples
  /** Whether the last sample still describes the cluster. */
  readonly isCurrent: boolean
}

export const Timeline = ({ isCurrent, nodes, samples }: Props) => {
  // Drawn at its actual width, so that its text is not scaled.
  const svg = useRef<SVGElement>(null)
  const [width, setWidth] = useState(600)
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(Math.max(200, Math.round(entry?.contentRect.width ?? 0))))
    if (svg.current !== null) observer.observe(svg.current)
    return () => observer.disconnect()
  }, [])
  const now = samples.at(-1)?.at ?? 0
  const seconds = Math.max(spanSecondsMin, now - (samples[0]?.at ?? now))
  const x = (at: number) => nameWidth + ((at - (now - seconds)) / seconds) * (width - nameWidth)
  const height = nodes.length * rowHeight + 20
  const rows = nodes.map(({ nodeId }, row) =>
    html`<text x="0" y=${row * rowHeight + 17}>${nodeId}</text>${
      spansOf(samples, nodeId).map((
        { from, role, to }
      ) => html`<rect class=${role} x=${x(from)} y=${row * rowHeight + 3} width=${Math.max(1, x(to) - x(from))}
          height=${rowHeight - 6}><title>${`${nodeId}: ${describeRole(role)}`}</title></rect>`)
    }`
  )
  const terms = termChanges(samples).map((
    { at, term }
  ) => html`<line class="election" x1=${x(at)} x2=${x(at)} y1="0" y2=${height - 18}>
      <title>${`Term ${term}, first seen at ${timeOfDay(at * 1000)}`}</title></line>`)
  // A label at the right edge would be clipped.
  const ticks = ticksOf(now - seconds, now, (width - nameWidth) / tickSpacingMin).filter((at) => x(at) < width - 20)
    .map((at) =>
      html`<text class="time" x=${x(at)} y=${height - 3} text-anchor="middle">${
        timeOfDay(at * 1000).slice(0, 5)
      }</text>`
    )
  return html`<section class="card"><h2>Leader history</h2>
    <svg ref=${svg} class="timeline" viewBox=${`0 0 ${width} ${height}`} role="img"
      aria-label=${summaryOf(samples, seconds, isCurrent)}>
      <pattern id="down" width="5" height="5" patternUnits="userSpaceOnUse" patternTransform="rotate(45)"><rect
        class="stripe" width="2" height="5" /></pattern>
      ${rows}${terms}${ticks}
    </svg>
    <div class="legend">
      ${legend.map((role) => html`<span><i class=${role}></i>${describeRole(role)}</span>`)}
      <span><i class="election"></i>new term</span>
    </div></section>`
}

/** Returns at most `countMax` tick positions for the time axis, all on whole minutes. */
const ticksOf = (from: number, to: number, countMax: number) => {
  const step = [60, 120, 300, 600].find((seconds) => (to - from) / seconds <= countMax) ?? 900
  const ticks: Array<number> = []
  for (let at = Math.ceil(from / step) * step; at < to; at += step) ticks.push(at)
  return ticks
}

/** Merges consecutive samples into periods in which a node had the same role. Unknown roles are omitted. */
const spansOf = (samples: Samples, nodeId: string) => {
  const spans: Array<{ readonly role: Role; readonly from: number; to: number }> = []
  for (const [index, { at, roles }] of samples.entries()) {
    const role = roles[nodeId] ?? "UNKNOWN"
    const last = spans.at(-1)
    const to = samples[index + 1]?.at ?? at
    if (last?.role === role) last.to = to
    else spans.push({ role, from: at, to })
  }
  return spans.filter(({ role }) => role !== "UNKNOWN")
}

const summaryOf = (samples: Samples, seconds: number, isCurrent: boolean) => {
  const leader = Object.entries(samples.at(-1)?.roles ?? {}).find(([, role]) => role === "LEADER")?.[0]
  const terms = plural(termChanges(samples).length, "new term")
  const minutes = Math.ceil(seconds / 60)
  return isCurrent
    ? `${leader ?? "No node"} is the leader. ${terms} in the last ${minutes} minutes.`
    : `The leader is unknown. ${terms} in the last ${minutes} recorded minutes.`
}
