/**
 * What the first page offers while no lock is held: a command to copy and, under `holdfast dev`, sample traffic.
 */
import { html } from "htm/preact"
import { useEffect, useRef, useState } from "preact/hooks"
import { commands, errorMessage } from "./Api.ts"
import { isDev } from "./DevControls.ts"
import { usePermissions } from "./Permissions.ts"
import { button, errorAlert } from "./SharedComponents.ts"

const acquireCommand = (needsKey: boolean) =>
  [
    `curl ${new URL("v1/locks/example/acquire", location.href)}`,
    ...needsKey ? [`-H "Authorization: Bearer $HOLDFAST_KEY"`] : [],
    `-H 'Content-Type: application/json'`,
    `-d '{"ttlMs": 60000, "label": "my first lock"}'`
  ].join(" \\\n  ")

export const FirstLock = ({ needsKey }: { readonly needsKey: boolean }) => {
  const code = useRef<HTMLElement>(null)
  const [status, setStatus] = useState("")
  const command = acquireCommand(needsKey)
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(command)
      setStatus("Copied.")
    } catch {
      // The clipboard is unavailable over plain HTTP, except on localhost.
      if (code.current !== null) getSelection()?.selectAllChildren(code.current)
      setStatus("Selected. Copy it with your keyboard.")
    }
  }
  return html`<div class="first-lock">
    <p>No locks are held. Run this command to hold one for a minute:</p>
    <pre tabindex="0"><code ref=${code}>${command}</code></pre>
    <div class="row">${button("Copy command", copy)}<span class="quiet" role="status">${status}</span></div>
  </div>`
}

/**
 * The clients that generate sample traffic. Only three share a lock, because each waiter uses one of the browser's six
 * connections.
 */
const sampleClients = [
  { label: "deploy-1", lock: "sample/deploy", holdMs: 2500 },
  { label: "deploy-2", lock: "sample/deploy", holdMs: 2500 },
  { label: "deploy-3", lock: "sample/deploy", holdMs: 2500 },
  { label: "checkout", lock: "sample/orders", holdMs: 600 }
]

const sleep = (millis: number) => new Promise((resolve) => setTimeout(resolve, millis))

/** Controls the running sample traffic. It is module state so that traffic continues when the user switches pages. */
let traffic: AbortController | null = null

const errors = new EventTarget()

const runClient = async (client: typeof sampleClients[number], signal: AbortSignal): Promise<void> => {
  const { holdMs, label, lock } = client
  try {
    const grant = await commands.acquire(lock, { label, ttlMs: 15_000, waitMs: 10_000 })
    if (!signal.aborted) await sleep(holdMs * (0.5 + Math.random()))
    await commands.release(grant)
    errors.dispatchEvent(new ErrorEvent("change"))
  } catch (error) {
    // Failures are expected while the user breaks the cluster.
    errors.dispatchEvent(new ErrorEvent("change", { message: `Sample traffic is retrying: ${errorMessage(error)}` }))
    await sleep(1000)
  }
  if (!signal.aborted) setTimeout(runClient, 100, client, signal)
}

/** The button that starts and stops sample traffic. It is shown while the cluster is idle or the traffic is running. */
export const SampleTraffic = ({ isIdle }: { readonly isIdle: boolean }) => {
  const [isRunning, setRunning] = useState(traffic !== null)
  const [failure, setFailure] = useState("")
  useEffect(() => {
    const update = (event: Event) => setFailure(event instanceof ErrorEvent ? event.message : "")
    errors.addEventListener("change", update)
    return () => errors.removeEventListener("change", update)
  }, [])
  const permissions = usePermissions()
  const isPermitted = sampleClients.every(({ lock }) => permissions.allows("acquire", lock))
  if (!isDev || !isPermitted || !(isIdle || isRunning)) return null
  const toggle = () => {
    traffic?.abort()
    traffic = isRunning ? null : new AbortController()
    if (traffic !== null) { for (const client of sampleClients) runClient(client, traffic.signal) }
    setRunning(!isRunning)
  }
  return html`<div class="row sample-traffic">${button(`${isRunning ? "Stop" : "Start"} sample traffic`, toggle)}
    <span class="quiet">Four clients in this tab acquire and release locks.</span></div>
    ${isRunning && errorAlert(failure)}`
}
