/**
 * The entry point of the Raft tutorial. It runs Holdfast's real Raft core and lock table in the browser, and sends no
 * requests.
 */
import { html } from "htm/preact"
import { type RefObject, render } from "preact"
import { useEffect, useMemo, useRef, useState } from "preact/hooks"
import { awaited, lacking } from "../Awaited.ts"
import { chapters } from "../Chapters.ts"
import type { Scene } from "../chapters/Chapter.ts"
import * as Link from "../Link.ts"
import { layoutOf } from "./layout.ts"
import { Legend, News } from "./legend.ts"
import { Lesson, Rules, Sent } from "./lesson.ts"
import { Logs } from "./logs.ts"
import { type Player, usePlayer } from "./player.ts"
import { Stage } from "./stage.ts"
import { TimeBar } from "./time.ts"
import { ClusterTools, Spots } from "./tools.ts"

/** The URL fragment is either a chapter ID or a permalink. */
const fromAddress = () => {
  const text = location.hash.slice(1)
  const situation = text.startsWith("/") ? Link.decode(text.slice(1)) : null
  const chapter = chapters.find(({ id }) => id === text) ?? chapters[0]!
  return { chapter, situation }
}

/** The width of the diagram, which determines its layout and the number of visible log entries. */
const useWidth = (picture: RefObject<HTMLElement | null>): number => {
  const [width, setWidth] = useState(innerWidth)
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(Math.round(entry!.contentRect.width)))
    observer.observe(picture.current!)
    return () => observer.disconnect()
  }, [])
  return width
}

const prefersStillness = matchMedia("(prefers-reduced-motion: reduce)").matches

/** Opens the chapter or scenario in the URL, initially and whenever the URL changes. */
const usePlace = () => {
  const [place, setPlace] = useState(fromAddress)
  const player = usePlayer(place.situation ?? place.chapter.begins)
  useEffect(() => {
    const mayMove = (situation: Link.Situation | null) => !prefersStillness && situation === null
    player.play(mayMove(place.situation))
    const change = () => {
      const next = fromAddress()
      setPlace(next)
      player.open(next.situation ?? next.chapter.begins, mayMove(next.situation))
      // The button that led here no longer exists, so the focus moves to the chapter's heading.
      requestAnimationFrame(() => {
        if (document.activeElement === document.body) document.querySelector("h1")?.focus()
      })
    }
    addEventListener("hashchange", change)
    return () => removeEventListener("hashchange", change)
  }, [])
  return { ...place, player }
}

const open = (id: string) => {
  location.hash = id
}

const App = () => {
  const { chapter, player, situation } = usePlace()
  return html`
    <${Contents} current=${situation === null ? chapter.id : ""} />
    <main>
      ${
    situation === null
      ? html`<${Lesson} key=${chapter.id} chapter=${chapter} player=${player} open=${open} />`
      : html`<${Sent} player=${player} />`
  }
      <${Cluster} player=${player} scene=${situation === null ? chapter.scene : "storage"} />
      ${situation === null ? html`<${Rules} rules=${chapter.rules} />` : null}
    </main>
    <${TimeBar} player=${player} begins=${situation ?? chapter.begins} />`
}

/** The diagram, its status line and the logs. The simulation pauses while a panel is open. */
const Cluster = ({ player, scene }: { readonly player: Player; readonly scene: Scene }) => {
  const { story, world } = player
  const [selected, setSelected] = useState<string | null>(null)
  const select = (name: string | null) => {
    setSelected(name)
    player.hold(name !== null)
  }
  const picture = useRef<HTMLDivElement>(null)
  const width = useWidth(picture)
  const isNarrow = width < 560
  const layout = useMemo(() => layoutOf(world, scene, isNarrow), [world.nodes.length, scene, isNarrow])
  const columns = Math.max(4, Math.min(16, Math.floor((width - 56) / 58)))
  // Most frames only move messages and timers. Preact skips the memoized parts.
  const changed = [world.changes, story, columns, selected, layout]
  const spots = useMemo(
    () => html`<${Spots} world=${world} layout=${layout} selected=${selected} select=${select} act=${player.do} />`,
    changed
  )
  const logs = useMemo(() => html`<${Logs} world=${world} columns=${columns} />`, changed)
  const below = useMemo(() => html`<${ClusterTools} world=${world} act=${player.do} />`, changed)
  const news = useMemo(() => html`<${News} world=${world} />`, changed)
  return html`<div class="world">
    <div class="card" ref=${picture}>
      <div class=${`picture ${isNarrow ? "narrow" : ""}`} onClick=${({ target }: MouseEvent) =>
    (target as Element).closest("svg") && select(null)}>
        <${Stage} world=${world} layout=${layout} act=${player.do} />${spots}
      </div>
      <p class="status">${wordsOf(player, selected)}</p>
      ${scene === "nodes" ? null : logs}
      ${below}
    </div>
    <div class="aside">${news}<${Legend} /></div>
  </div>`
}

const wordsOf = ({ isPlaying, world }: Player, selected: string | null): string => {
  if (selected !== null) return "Paused while you choose an action."
  if (!isPlaying) return "Paused. Press play to continue."
  return lacking(world) ?? awaited(world) ?? ""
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
