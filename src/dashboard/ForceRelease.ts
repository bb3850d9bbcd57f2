/**
 * Force-releases a lock. A dry run first shows how long the holder may keep the lock and which other locks end with
 * it. After confirmation, the outcome is tracked until the grant has ended. It states only facts that stay true, so the
 * next holder is left to the tables.
 */
import { html } from "htm/preact"
import { type ComponentChildren, h } from "preact"
import { useEffect, useRef, useState } from "preact/hooks"
import type { Holder } from "../api/Holder.ts"
import type { Freed, LockView } from "../api/LockEndpoints.ts"
import { commands, describeFailure, queries } from "./Api.ts"
import { clientName, count, dateTime, duration } from "./Format.ts"
import { freshnessOf, ifCurrent } from "./Freshness.ts"
import { usePermissions } from "./Permissions.ts"
import { usePolling } from "./Polling.ts"
import { lockHref } from "./Router.ts"
import { button, errorAlert, note, srOnly, useConfirm } from "./SharedComponents.ts"

type Lock = Pick<LockView, "name" | "notices">

/** Renders the button for one holder, or nothing if the user lacks permission. */
export type ForceReleaseButton = (lock: Lock, holder: Holder) => ComponentChildren

/**
 * Describes the first force-release in progress among these holders, regardless of its origin, and counts the others.
 */
export const pendingForceRelease = ({ notices = [] }: Lock, holders: ReadonlyArray<Holder>): ComponentChildren => {
  const pending = notices.flatMap((notice) => {
    const holder = holders.find(({ token }) => token === notice.token)
    return holder === undefined ? [] : [{ ...notice, holder }]
  })
  if (pending[0] === undefined) return null
  const { by, endsInMs, holder, reason } = pending[0]
  return html`<small class="warn">Force-release${holders.length > 1 && ` of ${clientName(holder)}`} in ${
    duration(endsInMs)
  }${by && ` by ${by}`}${reason && `: ${reason}`}${
    pending.length > 1 && ` (and ${count(pending.length - 1)} more)`
  }</small>`
}

interface Requested {
  readonly name: string
  readonly holder: Holder
  readonly deadline: number
}

/** Quotes a word for a POSIX shell, if necessary. */
const shellWord = (word: string) => /^[\w./:@-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`

const describeImpact = (name: string, holder: Holder, { alsoEnds, endsInMs }: Freed) => {
  const others = alsoEnds.map((other) => other ?? "a lock that you cannot view").join(", ")
  const command = `holdfast free --now --token ${holder.token} ${name.startsWith("-") ? "-- " : ""}${shellWord(name)}`
  return [
    html`<p>${clientName(holder)} is asked to release the lock, and loses it in ${duration(endsInMs)} at the latest.${
      others && ` These locks of the same session also end: ${others}.`
    }</p>`,
    endsInMs > 0 && note([
      "The holder gets a grace period, and may rely on the lock until its lease ends. ",
      html`If you are sure that it has stopped, end the grant at once: <code>${command}</code>`
    ])
  ]
}

/** A hook that provides the force-release button. The caller must render `feedback`: the dialog and the outcome. */
export const useForceRelease = (): readonly [button: ForceReleaseButton, feedback: ComponentChildren] => {
  const [confirm, dialog] = useConfirm()
  const [failure, setFailure] = useState("")
  const [requested, setRequested] = useState<Requested | null>(null)
  const permissions = usePermissions()
  const attempt = (action: () => Promise<void>) => action().then(() => "", describeFailure).then(setFailure)
  const ask = async (name: string, holder: Holder) => {
    const body = { token: holder.token, label: "the dashboard" }
    const release = async (reason: string) => {
      const { endsInMs } = await commands.forceRelease(name, reason === "" ? body : { ...body, reason })
      setRequested({ name, holder, deadline: Date.now() + endsInMs })
    }
    confirm({
      title: `Force-release ${name}?`,
      detail: describeImpact(name, holder, await commands.forceRelease(name, { ...body, dryRun: true })),
      verb: "Force-release",
      field: "Reason, shown to the holder (optional)",
      onConfirm: (reason) => attempt(() => release(reason))
    })
  }
  return [
    ({ name, notices = [] }, holder) =>
      permissions.allows("free", name) && button(
        ["Force-release", srOnly(`${name} from ${clientName(holder)}, token ${holder.token}`)],
        () => attempt(() => ask(name, holder)),
        !notices.some(({ token }) => token === holder.token) &&
          (requested?.name !== name || requested.holder.token !== holder.token)
      ),
    [
      errorAlert(failure),
      requested && h(Outcome, { key: `${requested.name} ${requested.holder.token}`, ...requested }),
      dialog
    ]
  ]
}

const Outcome = ({ deadline, holder, name }: Requested) => {
  const [hasEnded, setEnded] = useState(false)
  // A stale state may be older than the grant.
  const data = ifCurrent(freshnessOf(usePolling(hasEnded ? null : queries.lock(name), 500), Date.now()))
  useEffect(() => {
    if (data?.holders.every(({ token }) => token !== holder.token)) setEnded(true)
  }, [data])
  // The button that has the focus disappears with the grant.
  const paragraph = useRef<HTMLElement>(null)
  useEffect(() => paragraph.current?.focus({ preventScroll: true }), [])
  const lock = html`<a href=${lockHref(name)}><code>${name}</code></a>`
  return html`<p ref=${paragraph} class="outcome" role="status" tabindex="-1">${
    hasEnded
      ? html`The grant of ${lock} to ${clientName(holder)} (token ${holder.token}) has ended.`
      : html`${clientName(holder)} was asked to release ${lock} by ${dateTime(deadline)}.`
  }</p>`
}
