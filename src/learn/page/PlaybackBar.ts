/**
 * The playback bar: a time slider, and buttons to play, step and share a permalink.
 */
import { html } from "htm/preact"
import { useState } from "preact/hooks"
import * as Permalink from "../Permalink.ts"
import type { Player } from "./Player.ts"

const icon = (path: string) => html`<svg viewBox="0 0 16 16" aria-hidden="true"><path d=${path} /></svg>`

const speeds = [[0.25, "¼"], [0.5, "½"], [1, "1"], [2, "2"], [4, "4"], [16, "16"]] as const

interface Props {
  readonly player: Player
  readonly restart: () => void
}

interface ValueEvent {
  readonly currentTarget: { readonly value: string }
}

export const TimeBar = ({ player, restart }: Props) => {
  const { back, end, forward, go, isPlaying, play, setSpeed, speed, time } = player
  const stop = (move: () => void) => () => {
    play(false)
    move()
  }
  const seek = ({ currentTarget }: ValueEvent) => stop(() => go(Number(currentTarget.value)))()
  const selectSpeed = ({ currentTarget }: ValueEvent) => setSpeed(Number(currentTarget.value))
  // dprint-ignore
  return html`<footer class="time">
    <button type="button" class="round" aria-label="Back to the beginning" onClick=${restart}>
      ${icon("M8 3a5 5 0 1 1-5 5M8 3 5 1M8 3 5 5")}
    </button>
    <button type="button" class="round" aria-label="Step back" onClick=${stop(back)}>
      ${icon("M4 3v10M12 3 6 8l6 5z")}
    </button>
    <button type="button" class="round play" aria-label=${isPlaying ? "Pause" : "Play"}
      onClick=${() => play(!isPlaying)}>
      ${icon(isPlaying ? "M5 3v10M11 3v10" : "M5 3l8 5-8 5z")}
    </button>
    <button type="button" class="round" aria-label="Step forward" onClick=${stop(forward)}>
      ${icon("M12 3v10M4 3l6 5-6 5z")}
    </button>
    <div class="slider">
      <${Marks} player=${player} />
      <input type="range" aria-label="Time" min="0" max=${Math.ceil(end)} step="1" value=${time}
        aria-valuetext=${`${Math.round(time)} milliseconds`} onInput=${seek} />
    </div>
    <output>${Math.round(time)} ms</output>
    <label>
      <span class="sr">Speed</span>
      <select value=${String(speed)} onChange=${selectSpeed}>
        ${speeds.map(([value, name]) => html`<option value=${String(value)}>${name}×</option>`)}
      </select>
    </label>
    <${Share} player=${player} />
  </footer>`
}

/** Marks user actions and elected leaders on the slider. */
const Marks = ({ player: { end, timeline, world } }: { readonly player: Player }) => {
  const elections = world.events.filter(({ kind }) => kind === "leader")
  const mark = (kind: string) => ({ at }: { readonly at: number }) =>
    html`<i key=${`${kind}${at}`} class=${kind} style=${{ left: `${(at / Math.max(1, end)) * 100}%` }}></i>`
  const marks = [...timeline.script.map(mark("action")), ...elections.map(mark("term"))]
  return html`<div class="marks" aria-hidden="true">${marks}</div>`
}

/** A button that copies a permalink. The link also goes into the address bar, since plain HTTP has no clipboard API. */
const Share = ({ player: { timeline, time } }: { readonly player: Player }) => {
  const [feedback, setFeedback] = useState("")
  const share = () => {
    const text = Permalink.encode({ seed: timeline.seed, time: Math.round(time * 10) / 10, script: timeline.script })
    history.replaceState(null, "", `#/${text}`)
    const copied = navigator.clipboard?.writeText(location.href) ?? Promise.reject(new Error("no clipboard"))
    copied.then(() => setFeedback("Copied"), () => setFeedback("Copy the link from the address bar"))
  }
  return html`<button type="button" onClick=${share}>Link<span class="more"> to this moment</span></button>
    <span role="status" class="feedback">${feedback}</span>`
}
