/**
 * Client-side routing. The path and its filters live in the URL fragment, so links and the back button preserve them.
 */
import { useEffect, useLayoutEffect, useState } from "preact/hooks"

export interface Route {
  readonly path: string
  readonly params: URLSearchParams
}

type Params = Readonly<Record<string, string>>

export const useRoute = (): Route => {
  const [hash, setHash] = useState(location.hash)
  useEffect(() => {
    const update = () => setHash(location.hash)
    addEventListener("hashchange", update)
    return () => removeEventListener("hashchange", update)
  }, [])
  const [path, query = ""] = hash.slice(1).split("?")
  return { path: path || "/", params: new URLSearchParams(query) }
}

/**
 * Restores the scroll position after a reload or a return from a link, and shows a new list from its top. The browser
 * cannot do that, because the data arrives after the navigation.
 */
export const useScrollRestoration = (isLoaded: boolean): void => {
  const { hash } = location
  useLayoutEffect(() => {
    if (!isLoaded) return undefined
    const saved: unknown = history.state?.scrollY
    scrollTo(0, typeof saved === "number" ? saved : 0)
    // A navigation can scroll the page before this hook has noticed it.
    const save = () => location.hash === hash && history.replaceState({ scrollY }, "")
    const events = ["scrollend", "click"]
    for (const event of events) addEventListener(event, save)
    return () => events.forEach((event) => removeEventListener(event, save))
  }, [isLoaded, hash])
}

export const routeHref = (path: string, params: Params): string => {
  const query = new URLSearchParams(Object.entries(params).filter(([, value]) => value !== "")).toString()
  return query === "" ? `#${path}` : `#${path}?${query}`
}

/** Changes the filters of the current page without scrolling or adding a history entry. */
export const replaceRoute = (path: string, params: Params): void => {
  history.replaceState({ scrollY }, "", routeHref(path, params))
  dispatchEvent(new HashChangeEvent("hashchange"))
}

export const lockHref = (name: string): string => `#/locks/${encodeURIComponent(name)}`

/** The inverse of `lockHref`. Empty if the path does not name a lock. */
export const lockNameIn = (path: string): string => {
  if (!path.startsWith("/locks/")) return ""
  try {
    return decodeURIComponent(path.slice("/locks/".length))
  } catch {
    return ""
  }
}
