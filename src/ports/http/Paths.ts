/**
 * The methods that each path accepts, for 404 and 405 responses and for OPTIONS. It matches paths exactly as the router
 * does.
 */
import { FindMyWay, type HttpMethod, type HttpRouter } from "effect/http"

export interface Route {
  readonly method: string
  readonly path: string
}

export interface Paths {
  /** The route template for this method, or else for any other. It has parameter names, never their values. */
  readonly pathOf: (method: string, target: string) => string | undefined
  /** Empty if there is no such path. */
  readonly methodsOf: (target: string) => ReadonlyArray<string>
}

/**
 * Shared with the router, whose defaults would conflate different locks: they ignore case, and treat `//` (an empty
 * name) as `/`. A parameter may be as long as Node's limit for all headers.
 */
export const routerConfig = {
  caseSensitive: true,
  ignoreDuplicateSlashes: false,
  ignoreTrailingSlash: false,
  maxParamLength: 16_384
}

export const makePaths = (routes: Iterable<Route>): Paths => {
  const router = FindMyWay.make<string>(routerConfig)
  const methods = new Set<string>()
  for (const { method, path } of routes) {
    router.on(method as HttpMethod.HttpMethod, path as HttpRouter.PathInput, path)
    methods.add(method)
  }
  const find = (method: string, target: string) => router.find(method as HttpMethod.HttpMethod, target)?.handler
  // With POST, `/v1/locks/acquire` is an operation; with GET it is the lock of that name.
  const here = (target: string) => [...methods].filter((method) => find(method, target) !== undefined)
  return {
    pathOf: (method, target) =>
      find(method === "HEAD" ? "GET" : method, target) ?? find(here(target)[0] ?? "GET", target),
    methodsOf: (target) => {
      const found = here(target)
      if (found.length === 0) return []
      return [...found, ...(found.includes("GET") ? ["HEAD"] : []), "OPTIONS"].toSorted()
    }
  }
}
