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
 * Restores the scroll position when the user returns from a link. The browser cannot do that, because the page is
 * short until its data has loaded.
 */
export const useScrollRestoration = (isLoaded: boolean): void => {
  useLayoutEffect(() => {
    const save = ({ target }: Event) => {
      if (target instanceof Element && target.closest("a")) history.replaceState({ scrollY }, "")
    }
    addEventListener("click", save)
    return () => removeEventListener("click", save)
  }, [])
  useLayoutEffect(() => {
    const saved: unknown = history.state?.scrollY
    if (isLoaded && typeof saved === "number") scrollTo(0, saved)
  }, [isLoaded])
}

export const routeHref = (path: string, params: Params): string => {
  const query = new URLSearchParams(Object.entries(params).filter(([, value]) => value !== "")).toString()
  return query === "" ? `#${path}` : `#${path}?${query}`
}

/** Changes the filters of the current page without adding a history entry. */
export const replaceRoute = (path: string, params: Params): void => {
  history.replaceState(null, "", routeHref(path, params))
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
