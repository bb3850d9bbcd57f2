/**
 * Force-releases a lock. A dry run first shows how long the holder may keep the lock and which other locks end with
 * it. After confirmation, the outcome is tracked until the holder has lost the lock.
 */
import { html } from "htm/preact"
import { type ComponentChildren, h } from "preact"
import { useEffect, useState } from "preact/hooks"
import type { Holder } from "../api/Holder.ts"
import type { Freed, LockView } from "../api/LockEndpoints.ts"
import { commands, errorMessage, queries } from "./Api.ts"
import { clientName, duration, timeOfDay } from "./Format.ts"
import { usePermissions } from "./Permissions.ts"
import { usePolling } from "./Polling.ts"
import { button, errorAlert, srOnly, useConfirm } from "./SharedComponents.ts"

/** Renders the button for one holder, or nothing if the user lacks permission. */
export type ForceReleaseButton = (name: string, holder: Holder) => ComponentChildren

interface Requested {
  readonly name: string
  readonly holder: Holder
  readonly deadline: number
}

const describeImpact = (holder: Holder, { alsoEnds, endsInMs }: Freed) => {
  const others = alsoEnds.map((name) => name ?? "a lock that you cannot view").join(", ")
  return `${clientName(holder)} is asked to release the lock, and loses it in ${duration(endsInMs)} at the latest.${
    others && ` These locks of the same session also end: ${others}.`
  }`
}

/** A hook that provides the force-release button. The caller must render `feedback`: the dialog and the outcome. */
export const useForceRelease = (): readonly [button: ForceReleaseButton, feedback: ComponentChildren] => {
  const [confirm, dialog] = useConfirm()
  const [failure, setFailure] = useState("")
  const [requested, setRequested] = useState<Requested | null>(null)
  const permissions = usePermissions()
  const attempt = (action: () => Promise<void>) => action().then(() => "", errorMessage).then(setFailure)
  const ask = async (name: string, holder: Holder) => {
    const body = { token: holder.token, label: "the dashboard" }
    const release = async (reason: string) => {
      const { endsInMs } = await commands.forceRelease(name, reason === "" ? body : { ...body, reason })
      setRequested({ name, holder, deadline: Date.now() + endsInMs })
    }
    confirm({
      title: `Force-release ${name}?`,
      detail: describeImpact(holder, await commands.forceRelease(name, { ...body, dryRun: true })),
      verb: "Force-release",
      field: "Reason, shown to the holder (optional)",
      onConfirm: (reason) => attempt(() => release(reason))
    })
  }
  return [
    (name, holder) =>
      permissions.allows("free", name) && button(
        ["Force-release", srOnly(`${name} from ${clientName(holder)}, token ${holder.token}`)],
        () => attempt(() => ask(name, holder)),
        requested?.name !== name || requested.holder.token !== holder.token
      ),
    [
      errorAlert(failure),
      requested && h(Outcome, { key: `${requested.name} ${requested.holder.token}`, ...requested }),
      dialog
    ]
  ]
}

const Outcome = ({ deadline, holder, name }: Requested) => {
  const [released, setReleased] = useState<LockView | null>(null)
  const { data } = usePolling(released === null ? queries.lock(name) : null, 500)
  useEffect(() => {
    if (data?.holders.every(({ token }) => token !== holder.token)) setReleased(data)
  }, [data])
  const next = released?.holders[0]
  const lock = html`<code>${name}</code>`
  return html`<p class="outcome" role="status">${
    released === null
      ? html`${clientName(holder)} must release ${lock} by ${timeOfDay(deadline)}.`
      : next === undefined
      ? html`${lock} is now free.`
      : html`${clientName(next)} now holds ${lock}.`
  }</p>`
}
