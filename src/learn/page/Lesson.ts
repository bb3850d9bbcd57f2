/**
 * The text of a chapter: its steps, their explanations, and the rules behind them.
 */
import { html } from "htm/preact"
import { useEffect, useLayoutEffect, useState } from "preact/hooks"
import { chapters } from "../Chapters.ts"
import { type Chapter, noActions, type Step } from "../chapters/Chapter.ts"
import { noBreakpoint, type Player } from "./Player.ts"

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
  // The state that completes a step may last for less than a frame.
  useLayoutEffect(() => {
    player.setBreakpoint((world) => step !== undefined && (step.isDone(world) || step.awaitsUser?.(world) === true))
    return () => player.setBreakpoint(noBreakpoint)
  }, [step])
  useEffect(() => {
    if (isDone) setDone(doneCount + 1)
  }, [isDone, doneCount])
  const restart = () => {
    setDone(0)
    player.open(chapter.initial, true)
  }
  // One idea at a time: an explanation collapses once the user has performed a later step, and can be reopened.
  const isOpen = (at: number) => steps.slice(at + 1, doneCount).every(({ showMe }) => showMe === noActions)
  return html`<article class="lesson">
    <p class="count">Raft, chapter ${chapters.indexOf(chapter) + 1} of ${chapters.length}</p>
    <h1 tabindex="-1">${title}</h1>
    <p class="intro">${intro}</p>
    <ol class="steps" aria-live="polite">${
      steps.slice(0, doneCount + 1).map(({ prompt, explanation }, at) =>
        at === doneCount
          ? html`<li key=${at} class="now"><p class="ask">${prompt}</p></li>`
          : html`<li key=${at} class="done"><details open=${isOpen(at)}><summary>${prompt}</summary>
          <p class="seen">${explanation}</p></details></li>`
      )
    }</ol>
    <${StepButton} step=${step} chapter=${chapter} player=${player} open=${open} restart=${restart} />
  </article>`
}

interface StepButtonProps extends Props {
  readonly step: Step | undefined
  readonly restart: () => void
}

/**
 * The button that performs the current step. The same element serves the whole chapter, so that it keeps the keyboard
 * focus. It is disabled until the step completes, because a second press would kill or freeze another node. If the step
 * never completes, for example after unrelated user actions, the button offers to restart the chapter.
 */
const StepButton = ({ restart, chapter, open, player, step }: StepButtonProps) => {
  const [started, setStarted] = useState<{ readonly step: Step; readonly at: number } | null>(null)
  useEffect(() => {
    if (step?.showMe === noActions) setStarted({ step, at: player.time })
  }, [step])
  if (step === undefined) {
    const next = chapters[chapters.indexOf(chapter) + 1]
    return next === undefined
      ? html`<${End} />`
      : html`<button type="button" class="show" onClick=${() => open(next.id)}>Next: ${next.title}</button>`
  }
  const elapsed = started?.step === step ? player.time - started.at : -1
  const isInProgress = elapsed >= 0 && elapsed < stepTimeoutMs
  const showMe = () => {
    if (step.isFromStart === true) player.open(chapter.initial, true)
    player.show(step.showMe)
    setStarted({ step, at: step.isFromStart === true ? chapter.initial.time : player.time })
  }
  const press = () => {
    if (elapsed >= stepTimeoutMs) restart()
    else if (!isInProgress) showMe()
    player.play(true)
  }
  const isDisabled = isInProgress && player.isPlaying
  return html`<button type="button" class="show" aria-disabled=${isDisabled || undefined} onClick=${press}>${
    elapsed >= stepTimeoutMs ? "Restart this chapter" : isDisabled ? "Watch…" : isInProgress ? "Continue" : "Show me"
  }</button>`
}

/** The simulated time within which a step should complete. */
const stepTimeoutMs = 1200

const End = () => html`<section class="end"><h2>That was the last chapter</h2>
    <p>You have seen all of Raft, run by the same code as a real Holdfast node. Next, you could try:</p>
    <ul>
      <li><a href="./">the dashboard</a>, which shows the real cluster</li>
      <li><a href="https://raft.github.io/raft.pdf">the Raft paper</a>, whose 18 pages should now be an easy read</li>
      <li>your own cluster: <code>npm start</code> in a clone starts three nodes that you can kill from the
        dashboard</li>
    </ul></section>`

/** The introduction that is shown instead of a chapter when the page is opened from a permalink. */
export const SharedScenario = ({ player }: { readonly player: Player }) => {
  const watch = () => {
    player.go(Math.max(0, (player.timeline.script[0]?.at ?? 0) - 20))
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
    rules.map(({ implementedBy, link, text, section }) =>
      html`<li>${text} <a href=${link}>${section}</a> <code>${implementedBy}</code></li>`
    )
  }</ul></section>`
