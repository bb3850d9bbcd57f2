/**
 * Building blocks that all pages share: buttons, error messages, input handlers and the confirmation dialog.
 */
import { html } from "htm/preact"
import { type ComponentChildren, h } from "preact"
import { useEffect, useRef, useState } from "preact/hooks"

/** Renders a button. It uses `aria-disabled`, so that it keeps the keyboard focus when it becomes disabled. */
export const button = (label: ComponentChildren, onClick: () => unknown, isEnabled = true): ComponentChildren =>
  html`<button type="button" aria-disabled=${isEnabled ? undefined : "true"} onClick=${
    isEnabled ? onClick : undefined
  }>${label}</button>`

/** Text for screen readers only. */
export const srOnly = (text: string): ComponentChildren => html`<span class="sr"> ${text}</span>`

/** Renders text in backticks as code. */
export const inlineCode = (text = ""): ComponentChildren =>
  text.split(/`([^`]+)`/).map((part, index) => index % 2 === 1 ? html`<code>${part}</code>` : part)

export const errorAlert = (message: string | undefined): ComponentChildren =>
  message ? html`<p class="bad" role="alert">${inlineCode(message)}</p>` : null

export const note = (text: ComponentChildren): ComponentChildren => html`<p class="quiet">${text}</p>`

/** An `input` handler that passes on the value of the field. */
export const onValue = (listener: (value: string) => void) => ({ target }: Event): void => {
  if (target instanceof HTMLInputElement || target instanceof HTMLTextAreaElement) listener(target.value)
}

export const preventDefault = (event: Event): void => event.preventDefault()

interface Confirmation {
  readonly title: string
  readonly detail: ComponentChildren
  /** The label of the confirming button. */
  readonly verb: string
  /** The label of an optional text field, whose value is passed to `onConfirm`. */
  readonly field?: string
  readonly onConfirm: (text: string) => unknown
}

export type Confirm = (confirmation: Confirmation) => void

/** Confirms a disruptive action in a modal dialog, which the caller must render. */
export const useConfirm = (): readonly [confirm: Confirm, dialog: ComponentChildren] => {
  const [pending, setPending] = useState<Confirmation | null>(null)
  return [setPending, pending && h(Dialog, { ...pending, onClose: () => setPending(null) })]
}

const Dialog = (
  { detail, field, onClose, onConfirm, title, verb }: Confirmation & { readonly onClose: () => void }
) => {
  const dialog = useRef<HTMLDialogElement>(null)
  const input = useRef<HTMLInputElement>(null)
  useEffect(() => dialog.current?.showModal(), [])
  const close = () => dialog.current?.close()
  const submit = (event: Event) => {
    event.preventDefault()
    close()
    onConfirm(input.current?.value.trim() ?? "")
  }
  return html`<dialog ref=${dialog} onClose=${onClose} aria-labelledby="question" aria-describedby="question-detail">
    <form onSubmit=${submit}>
      <h2 id="question">${title}</h2>
      <div id="question-detail">${detail}</div>
      ${field && html`<label>${field} <input ref=${input} autocomplete="off" maxlength="120" /></label>`}
      <div class="row end">${button("Cancel", close)}<button type="submit" class="danger">${verb}</button></div>
    </form>
  </dialog>`
}
