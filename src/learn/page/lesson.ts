/**
 * The text of a chapter: its steps, their explanations, and the rules behind them.
 */
import { html } from "htm/preact"
import { useEffect, useState } from "preact/hooks"
import { chapters } from "../Chapters.ts"
import { type Chapter, nothing, type Step } from "../chapters/Chapter.ts"
import type { Player } from "./player.ts"

interface Props {
  readonly chapter: Chapter
  readonly player: Player
  readonly open: (id: string) => void
}

export const Lesson = ({ chapter, open, player }: Props) => {
  const { intro, steps, title } = chapter
  const [doneCount, setDone] = useState(0)
  const step = steps[doneCount]
  const isDone = step?.isDone(player.world) ?? false
  useEffect(() => {
    if (isDone) setDone(doneCount + 1)
  }, [isDone, doneCount])
  const beginAgain = () => {
    setDone(0)
    player.open(chapter.begins, true)
  }
  return html`<article class="lesson">
    <p class="count">Raft, chapter ${chapters.indexOf(chapter) + 1} of ${chapters.length}</p>
    <h1 tabindex="-1">${title}</h1>
    <p class="intro">${intro}</p>
    <ol class="steps" aria-live="polite">${
    steps.slice(0, doneCount + 1).map(({ ask, seen }, at) =>
      at === doneCount
        ? html`<li key=${at} class="now"><p class="ask">${ask}</p></li>`
        // One idea at a time: earlier explanations collapse, and can be reopened.
        : html`<li key=${at} class="done"><details open=${at === doneCount - 1}><summary>${ask}</summary>
          <p class="seen">${seen}</p></details></li>`
    )
  }</ol>
    <${GoOn} step=${step} chapter=${chapter} player=${player} open=${open} beginAgain=${beginAgain} />
  </article>`
}

interface GoOnProps extends Props {
  readonly step: Step | undefined
  readonly beginAgain: () => void
}

/**
 * One button serves the whole chapter, so that it keeps the keyboard focus. It is disabled until the step completes,
 * because a second press would kill or freeze another node. If the step never completes, for example after unrelated
 * user actions, the button offers to restart the chapter.
 */
const GoOn = ({ beginAgain, chapter, open, player, step }: GoOnProps) => {
  const [begun, setBegun] = useState<{ readonly step: Step; readonly at: number } | null>(null)
  useEffect(() => {
    if (step?.showMe === nothing) setBegun({ step, at: player.time })
  }, [step])
  if (step === undefined) {
    const next = chapters[chapters.indexOf(chapter) + 1]
    return next === undefined
      ? html`<${End} />`
      : html`<button type="button" class="show" onClick=${() => open(next.id)}>Next: ${next.title}</button>`
  }
  const passed = begun?.step === step ? player.time - begun.at : -1
  const isUnderWay = passed >= 0 && passed < patience
  const showMe = () => {
    if (step.isFromStart === true) player.open(chapter.begins, true)
    player.show(step.showMe)
    setBegun({ step, at: step.isFromStart === true ? chapter.begins.time : player.time })
  }
  const press = () => {
    if (passed >= patience) beginAgain()
    else if (!isUnderWay) showMe()
    player.play(true)
  }
  const isOff = isUnderWay && player.isPlaying
  return html`<button type="button" class="show" aria-disabled=${isOff || undefined} onClick=${press}>${
    passed >= patience ? "Restart this chapter" : isOff ? "Watch…" : isUnderWay ? "Continue" : "Show me"
  }</button>`
}

/** The simulated time within which a step should complete. */
const patience = 1200

const End = () =>
  html`<section class="end"><h2>That was the last chapter</h2>
    <p>You have seen all of Raft, run by the same code as a real Holdfast node. Next, you could try:</p>
    <ul>
      <li><a href="./">the dashboard</a>, which shows the real cluster</li>
      <li><a href="https://raft.github.io/raft.pdf">the Raft paper</a>, whose 18 pages should now be an easy read</li>
      <li>your own cluster: <code>npm start</code> in a clone starts three nodes that you can kill from the
        dashboard</li>
    </ul></section>`

/** Replaces the chapter when the page is opened from a permalink. */
export const Sent = ({ player }: { readonly player: Player }) => {
  const watch = () => {
    player.go(Math.max(0, (player.story.done[0]?.at ?? 0) - 20))
    player.play(true)
  }
  return html`<article class="lesson">
    <h1 tabindex="-1">A shared Raft scenario</h1>
    <p class="intro">This link contains one moment of a simulation and every action that led to it. Replay it, step
      through it, or try something else from here.</p>
    <button type="button" class="show" onClick=${watch}>Replay from the first action</button>
  </article>`
}

export const Rules = ({ rules }: { readonly rules: Chapter["rules"] }) =>
  html`<section class="rules"><h2>The rules behind it</h2><ul>${
    rules.map(({ keptBy, link, says, section }) =>
      html`<li>${says} <a href=${link}>${section}</a> <code>${keptBy}</code></li>`
    )
  }</ul></section>`
