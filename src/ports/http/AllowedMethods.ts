/**
 * Looks up the HTTP methods that a path accepts, for 404, 405 and OPTIONS responses. Paths are matched exactly as the
 * router matches them.
 */
import { FindMyWay, type HttpMethod, type HttpRouter } from "effect/http"

export interface Route {
  readonly method: string
  readonly path: string
}

export interface Paths {
  /** Returns the route template, without parameter values, that matches a request. Falls back to other methods. */
  readonly pathOf: (method: string, target: string) => string | undefined
  /** Returns the methods that a path accepts, or an empty array if the path does not exist. */
  readonly methodsOf: (target: string) => ReadonlyArray<string>
}

/**
 * The router's configuration. The defaults would confuse different lock names, because they ignore case and treat `//`
 * (an empty name) as `/`. A path parameter may be as long as the Node.js limit for the request headers.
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
  const methodsAt = (target: string) => [...methods].filter((method) => find(method, target) !== undefined)
  return {
    pathOf: (method, target) =>
      find(method === "HEAD" ? "GET" : method, target) ?? find(methodsAt(target)[0] ?? "GET", target),
    methodsOf: (target) => {
      const found = methodsAt(target)
      if (found.length === 0) return []
      return [...found, ...(found.includes("GET") ? ["HEAD"] : []), "OPTIONS"].toSorted()
    }
  }
}
