/**
 * The entry point of the Raft tutorial. It runs Holdfast's real Raft core and lock table in the browser, and sends no
 * requests.
 */
import { html } from "htm/preact"
import { type RefObject, render } from "preact"
import { useEffect, useMemo, useRef, useState } from "preact/hooks"
import { chapters } from "../Chapters.ts"
import type { Scene } from "../chapters/Chapter.ts"
import * as Permalink from "../Permalink.ts"
import { blockedReason, waitReason } from "../PlaybackSpeed.ts"
import { ClusterControls, Hotspots } from "./Controls.ts"
import { Diagram } from "./Diagram.ts"
import { layoutOf } from "./DiagramLayout.ts"
import { EventLog, Legend } from "./Legend.ts"
import { Lesson, Rules, SharedScenario } from "./Lesson.ts"
import { Logs } from "./LogTable.ts"
import { TimeBar } from "./PlaybackBar.ts"
import { type Player, usePlayer } from "./Player.ts"

/** Parses the URL fragment, which is either a chapter ID or a permalink. */
const fromUrl = () => {
  const text = location.hash.slice(1)
  const scenario = text.startsWith("/") ? Permalink.decode(text.slice(1)) : null
  const chapter = chapters.find(({ id }) => id === text) ?? chapters[0]!
  return { chapter, scenario }
}

/** The width of the diagram, which determines its layout and the number of visible log entries. */
const useWidth = (diagram: RefObject<HTMLElement | null>): number => {
  const [width, setWidth] = useState(innerWidth)
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(Math.round(entry!.contentRect.width)))
    observer.observe(diagram.current!)
    return () => observer.disconnect()
  }, [])
  return width
}

const prefersReducedMotion = matchMedia("(prefers-reduced-motion: reduce)").matches

/** Opens the chapter or scenario in the URL, initially and whenever the URL changes. */
const useLocation = () => {
  const [page, setPage] = useState(fromUrl)
  const player = usePlayer(page.scenario ?? page.chapter.initial)
  useEffect(() => {
    const shouldAutoplay = (scenario: Permalink.Scenario | null) => !prefersReducedMotion && scenario === null
    player.play(shouldAutoplay(page.scenario))
    const change = () => {
      const next = fromUrl()
      setPage(next)
      player.open(next.scenario ?? next.chapter.initial, shouldAutoplay(next.scenario))
      // The button that led here no longer exists, so the focus moves to the chapter's heading.
      requestAnimationFrame(() => {
        if (document.activeElement === document.body) document.querySelector("h1")?.focus()
      })
    }
    addEventListener("hashchange", change)
    return () => removeEventListener("hashchange", change)
  }, [])
  return { ...page, player }
}

const open = (id: string) => {
  location.hash = id
}

const App = () => {
  const { chapter, player, scenario } = useLocation()
  // A new key returns the lesson to its first step.
  const [attempt, setAttempt] = useState(0)
  const restart = () => {
    player.open(scenario ?? chapter.initial, player.isPlaying)
    setAttempt(attempt + 1)
  }
  const current = scenario === null ? chapter.id : ""
  // The app is rendered for each frame. Preact skips the memoized parts.
  const contents = useMemo(() => html`<${Contents} current=${current} />`, [current])
  const rules = useMemo(() => html`<${Rules} rules=${chapter.rules} />`, [chapter])
  return html`
    ${contents}
    <main>
      ${
        scenario === null
          ? html`<${Lesson} key=${`${chapter.id} ${attempt}`} chapter=${chapter} player=${player} open=${open} />`
          : html`<${SharedScenario} player=${player} />`
      }
      <${Cluster} player=${player} scene=${scenario === null ? chapter.scene : "storage"} />
      ${scenario === null ? rules : null}
    </main>
    <${TimeBar} player=${player} restart=${restart} />`
}

/** The diagram, its status line and the logs. The simulation pauses while a panel is open. */
const Cluster = ({ player, scene }: { readonly player: Player; readonly scene: Scene }) => {
  const { timeline, world } = player
  const [selected, setSelected] = useState<string | null>(null)
  const select = (name: string | null) => {
    setSelected(name)
    player.hold(name !== null)
  }
  const diagram = useRef<HTMLDivElement>(null)
  const width = useWidth(diagram)
  const isNarrow = width < 560
  const layout = useMemo(() => layoutOf(world, scene, isNarrow), [world.nodes.length, scene, isNarrow])
  const columns = Math.max(4, Math.min(16, Math.floor((width - 56) / 58)))
  // Most frames only move messages and timers.
  const changed = [world.changes, timeline, columns, selected, layout]
  const hotspots = useMemo(
    () => html`<${Hotspots} world=${world} layout=${layout} selected=${selected} select=${select} act=${player.do} />`,
    changed
  )
  const logs = useMemo(() => html`<${Logs} world=${world} columns=${columns} />`, changed)
  const below = useMemo(() => html`<${ClusterControls} world=${world} act=${player.do} />`, changed)
  const aside = useMemo(() => html`<${EventLog} world=${world} /><${Legend} />`, [world.events])
  return html`<div class="world">
    <div class="card" ref=${diagram}>
      <div class=${`diagram ${isNarrow ? "narrow" : ""}`} onClick=${({ target }: MouseEvent) =>
        (target as Element).closest("svg") && select(null)}>
        <${Diagram} world=${world} layout=${layout} act=${player.do} />${hotspots}
      </div>
      <p class="status">${statusOf(player, selected)}</p>
      ${scene === "nodes" ? null : logs}
      ${below}
    </div>
    <div class="aside">${aside}</div>
  </div>`
}

const statusOf = ({ isPlaying, world }: Player, selected: string | null): string => {
  if (selected !== null) return "Paused while you choose an action."
  if (!isPlaying) return "Paused. Press play to continue."
  return blockedReason(world) ?? waitReason(world) ?? ""
}

const Contents = ({ current }: { readonly current: string }) => {
  useEffect(() => {
    document.querySelector("nav [aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" })
  }, [current])
  return html`<header><span class="title"><a class="home" href="./">Holdfast</a> Learn Raft</span>
    <nav aria-label="Chapters"><ol>${
      chapters.map(({ id, title }) =>
        html`<li><a href=${`#${id}`} aria-current=${id === current ? "page" : undefined}>${title}</a></li>`
      )
    }</ol></nav></header>`
}

render(html`<${App} />`, document.getElementById("app")!)
