/**
 * Authentication. The user enters an access key once and receives a cookie that scripts cannot read. The page never
 * stores the key.
 */
import { html } from "htm/preact"
import { useEffect, useRef, useState } from "preact/hooks"
import type { WhoAmI } from "../api/AccessEndpoints.ts"
import { commands, describeFailure, HttpError, NetworkError, onUnauthenticated, queries } from "./Api.ts"
import { usePolling } from "./Polling.ts"
import { button, inlineCode, note } from "./SharedComponents.ts"
import { useUnreadyReason } from "./UnreadyReason.ts"

export type User = Pick<WhoAmI, "account" | "may">

export interface Identity {
  /** The current user. Undefined until the node has responded, and null if the user must log in. */
  readonly user: User | null | undefined
  /** Why the node could not identify the user at the last attempt. */
  readonly error: string | undefined
  readonly refresh: () => void
}

/** The user of a node whose release has no authentication. */
const anonymous: User = { account: null, may: ["free:*", "operate"] }

export const useIdentity = (): Identity => {
  const [refreshKey, setRefreshKey] = useState(0)
  const refresh = () => setRefreshKey((key) => key + 1)
  useEffect(() => onUnauthenticated(refresh), [])
  const user = useRef<Identity["user"]>(undefined)
  const { data, error, status } = usePolling(queries.whoAmI, user.current === undefined ? 1_000 : 10_000, refreshKey)
  // Any other failure is temporary, and reveals nothing about the user.
  if (status === 401) user.current = null
  else if (status === 200) user.current = data
  else if (status === 404) user.current = anonymous
  return { user: user.current, error, refresh }
}

/** Takes the place of every page until the node has identified the user, for which it may need a leader. */
export const UnidentifiedPage = ({ error }: Identity) => {
  const reason = useUnreadyReason(error !== undefined)
  if (error === undefined) return note("Loading…")
  return html`<section class="band bad"><div role="status">
      <h1>${reason === undefined ? "The dashboard is unavailable" : "This node is not ready"}</h1>
      <p>${inlineCode(reason ?? error)}</p></div></section>
    <section class="card"><p>${
      reason === undefined ? "This page retries automatically." : html`This node cannot check your access without a
        leader, and this page retries automatically. If the node has had a leader since it started,${" "}
        <a href="#/login">log in</a> to see its last state.`
    }</p></section>`
}

/** Shows the account name with a logout button, or a login link if logging in could add permissions. */
export const AccountMenu = ({ refresh, user }: Identity) => {
  if (user === null || user === undefined) return null
  if (user.account === null) {
    return user.may.includes("operate") ? null : html`<span class="account"><a href="#/login">Log in</a></span>`
  }
  const logOut = (): Promise<void> =>
    commands.logOut().then(refresh, (error: unknown) => {
      // A lost request must not leave the user logged in.
      if (error instanceof NetworkError) setTimeout(logOut, 1000)
      else refresh()
    })
  return html`<span class="account"><span class="quiet">${user.account}</span> ${button("Log out", logOut)}</span>`
}

/** Logs in with an access key. Returns an error message, or an empty string on success. */
const logIn = async (key: string): Promise<string> => {
  if (!/^hfk_[\w-]{48}$/.test(key)) return "Invalid access key: expected hfk_ followed by 48 characters."
  try {
    await commands.logIn(key)
  } catch (error) {
    // The node says whether the key is unknown, revoked or expired.
    return error instanceof HttpError && error.status === 401
      ? `The key was rejected: ${error.message}`
      : describeFailure(error)
  }
  // A browser may silently reject the cookie.
  const hasCookie = await queries.whoAmI.load().then(
    ({ data }) => data.account !== null,
    (error: unknown) => !(error instanceof HttpError)
  )
  return hasCookie ? "" : "The key is valid, but the browser rejected the login cookie. Some browsers require https://."
}

export const LoginPage = ({ refresh, user }: Identity) => {
  const [failure, setFailure] = useState("")
  const [isBusy, setBusy] = useState(false)
  const input = useRef<HTMLInputElement>(null)
  useEffect(() => input.current?.focus(), [])
  const submit = async (event: Event) => {
    event.preventDefault()
    setBusy(true)
    const message = await logIn(input.current?.value.trim() ?? "")
    setBusy(false)
    setFailure(message)
    if (message !== "") return input.current?.select()
    if (location.hash === "#/login") location.hash = "#/"
    return refresh()
  }
  return html`<section class="card login">
    <h1>Log in</h1>
    ${user === null && html`<p>This cluster requires authentication.</p>`}
    ${
      isSecureContext
        ? html`<form onSubmit=${submit}>
          <label for="key">Access key</label>
          <input id="key" name="key" type="password" autocomplete="current-password" required ref=${input}
            aria-describedby="about-key" aria-invalid=${failure === "" ? undefined : "true"} />
          <button type="submit" class="primary" aria-disabled=${isBusy ? "true" : undefined}>Log in</button>
        </form>
        <p class="bad" role="alert">${failure}</p>
        <p class="quiet" id="about-key">An administrator creates a key with${" "}
          <code>holdfast key new NAME --allow see --allow 'look:*'</code>. The login lasts twelve hours.</p>`
        : html`<p class="bad" role="alert">This connection is not encrypted, so do not enter a key. Open the page
          with <code>https://</code>, or on the node's own machine.</p>`
    }
  </section>`
}
