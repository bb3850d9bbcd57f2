/**
 * A ten-second animated SVG: the leader dies and the lock survives the failover; then a stalled holder loses the lock
 * and its late write is rejected. It uses no script, so the manual can embed it.
 */

/** An animation track: CSS styles, each with the time in seconds from which it applies. */
type Track = ReadonlyArray<readonly [at: number, style: string]>

const seconds = 10

const percent = (at: number): string => `${Number(((at / seconds) * 100).toFixed(2))}%`

/** Builds the CSS keyframes of a track. Each transition takes 0.2 seconds. */
const keyframes = (name: string, track: Track): string => {
  const frames = track.flatMap(([at, style], index) => {
    const before = track[index - 1]
    const from = before === undefined ? "" : `${percent(at)}{${before[1]}}`
    return `${from}${percent(before === undefined ? 0 : at + 0.2)}{${style}}`
  })
  return `@keyframes ${name}{${frames.join("")}100%{${track.at(-1)![1]}}}`
}

const shown = "opacity:1"
const hidden = "opacity:0"

/** A track that makes an element visible only in the given interval. */
const during = (from: number, to: number): Track => [
  ...(from === 0 ? [] : [[0, hidden] as const]),
  [from, shown],
  ...(to === seconds ? [] : [[to, hidden] as const])
]

const captions = [
  [0, 2, "Three nodes agree on who holds a lock."],
  [2, 3.6, "The leader dies."],
  [3.6, 5.6, "Another node takes over. The lock is still held."],
  [5.6, 7.6, "A stalled holder loses the lock. The next holder gets a higher token."],
  [7.6, 10, "When the old holder resumes and writes, its token is rejected."]
] as const

const positions = {
  node1: [150, 70],
  node2: [70, 190],
  node3: [230, 190],
  A: [410, 75],
  B: [410, 190],
  data: [630, 132]
}
type Position = keyof typeof positions

const tracks: Readonly<Record<string, Track>> = {
  lead1: during(0, 2),
  dead1: during(2, 10),
  lead2: during(3.4, 10),
  token1: during(0, 6.4),
  hangs: during(5.6, 7.6),
  old1: during(6.4, 10),
  token2: during(6.6, 10),
  rejected: during(8.5, 10),
  ...Object.fromEntries(captions.map(([from, to], index) => [`say${index}`, during(from, to)]))
}

/** Messages, drawn as moving dots, with their departure times. */
const dots: ReadonlyArray<readonly [from: Position, to: Position, at: number, kind: string]> = [
  ...[0.2, 1.1].flatMap((at) => [["node1", "node2", at, ""], ["node1", "node3", at, ""]] as const),
  ["node2", "node3", 2.8, "ask"],
  ["node3", "node2", 3.15, "yes"],
  ...[3.9, 4.8, 5.7, 6.6, 7.5, 8.4, 9.3].map((at) => ["node2", "node3", at, ""] as const),
  ["A", "data", 0.8, "write"],
  ["A", "data", 4.4, "write"],
  ["B", "data", 7, "write"],
  ["A", "data", 8, "late"]
]

const flight = ([from, to, at]: (typeof dots)[number], index: number): string => {
  const put = ([x, y]: ReadonlyArray<number>) => `transform:translate(${x}px,${y}px)`
  const [start, end] = [put(positions[from]), put(positions[to])]
  const [begins, ends] = [percent(at), percent(at + 0.5)]
  return `@keyframes dot${index}{0%,${begins}{${start};opacity:0}${percent(at + 0.01)}{${start};opacity:1}` +
    `${ends}{${end};opacity:1}${percent(at + 0.52)},100%{${end};opacity:0}}`
}

const style = `
text{font:600 15px system-ui,sans-serif;text-anchor:middle;fill:var(--text)}
.small{font-size:12px;font-weight:400;fill:var(--quiet)} .caption{font-size:17px}
svg{--ground:#f7f6f2;--card:#fff;--line:#cfd9dc;--text:#1b1e24;--quiet:#5a5f69;
--accent:#0b5c73;--bad:#b3261e;--gold:#d99a2b}
@media(prefers-color-scheme:dark){svg{--ground:#101317;--card:#181c22;--line:#3a4450;--text:#e8eaee;--quiet:#a2aab6;
--accent:#6fd0e6;--bad:#ff8f86;--gold:#e9ba5c}}
.box{fill:var(--card);stroke:var(--line);stroke-width:2} .lead{fill:var(--accent)} .lead+text{fill:var(--card)}
.dead{fill:var(--ground);stroke:var(--bad);stroke-width:2;stroke-dasharray:4 5}
.bad{fill:var(--bad)}
.token{fill:var(--gold)} .token+text{font-size:12px;fill:#17191e}
.old .token{fill:var(--line)} .old text{fill:var(--text);text-decoration:line-through}
line{stroke:var(--line);stroke-width:2} .dot{fill:var(--accent)} .ask,.yes,.write{fill:var(--gold)}
.late{fill:var(--bad)}
.dot,.moves{opacity:0} .t-lead1,.t-token1,.t-say0{opacity:1}`

const link = (a: Position, b: Position): string => {
  const [[x1, y1], [x2, y2]] = [positions[a], positions[b]]
  return `<line x1="${x1}" y1="${y1}" x2="${x2}" y2="${y2}"/>`
}

const group = (track: string, place: Position, inside: string): string =>
  `<g transform="translate(${positions[place]})"><g class="moves t-${track}">${inside}</g></g>`

const node = (name: Position): string =>
  `<g transform="translate(${positions[name]})"><circle class="box" r="34"/><text y="5">${name}</text></g>`

const leads = (name: Position) =>
  `<circle class="lead" r="35"/><text y="5">${name}</text><text class="small" y="52">leader</text>`

const worker = (name: Position): string =>
  `<g transform="translate(${positions[name]})"><rect class="box" x="-55" y="-24" width="110" height="48" rx="8"/>` +
  `<text y="5">worker ${name}</text></g>`

const token = (value: number) =>
  `<rect class="token" x="-36" y="-44" width="72" height="22" rx="11"/><text y="-29">token ${value}</text>`

export const failover = (): string => {
  const drawn = [
    link("node1", "node2"),
    link("node1", "node3"),
    link("node2", "node3"),
    ...dots.map(([, , , kind], index) => `<circle class="dot ${kind}" r="6" style="animation-name:dot${index}"/>`),
    ...(["node1", "node2", "node3"] as const).map(node),
    group("lead1", "node1", leads("node1")),
    group("dead1", "node1", `<circle class="dead" r="35"/><text class="bad" y="5">down</text>`),
    group("lead2", "node2", leads("node2")),
    worker("A"),
    worker("B"),
    group("hangs", "A", `<text class="small" y="42">stalled</text>`),
    group("token1", "A", token(41)),
    group("old1", "A", `<g class="old">${token(41)}</g>`),
    group("token2", "B", token(42)),
    `<g transform="translate(${positions.data})"><rect class="box" x="-55" y="-36" width="110" height="72" rx="8"/>` +
    `<text y="5">your data</text></g>`,
    group("rejected", "data", `<text class="bad" y="58">41 rejected</text>`),
    ...captions.map(([, , text], index) => `<text class="caption moves t-say${index}" x="360" y="282">${text}</text>`)
  ]
  const moves = [
    ...Object.entries(tracks).map(([name, track]) => `${keyframes(name, track)}.t-${name}{animation-name:${name}}`),
    ...dots.map(flight)
  ]
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 720 304" role="img">
<title>A lock survives a leader failover, and a fencing token keeps a stalled holder from writing.</title>
<style>${style}
@media(prefers-reduced-motion:no-preference){.moves,.dot{animation:${seconds}s linear infinite}
${moves.join("\n")}}
</style>
<rect width="720" height="304" rx="12" fill="var(--ground)"/>
${drawn.join("\n")}
</svg>
`
}
