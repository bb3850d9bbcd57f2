/**
 * Detects whether a program has changed how `fetch` connects. A direct connection would bypass that proxy or those
 * TLS settings, so the client then uses only `fetch`. A wrapper around the global `fetch` does not count, because
 * frameworks and tracers install wrappers that leave the connection unchanged.
 */
import { Config, Effect, Predicate } from "effect"
import { FetchHttpClient } from "effect/http"
import { inspect, types } from "node:util"

export const hasCustomFetch: Effect.Effect<boolean> = Effect.gen(function*() {
  const { mapUnsafe: services } = yield* Effect.context<never>()
  if (services.has(FetchHttpClient.Fetch.key) || services.has(FetchHttpClient.RequestInit.key)) return true
  // These runtimes always apply the proxy variables. Node.js installs a dispatcher if it applies them.
  if (!("Bun" in globalThis || "Deno" in globalThis)) return hasCustomDispatcher()
  const proxies = yield* Effect.forEach(proxyVariables, (name) => Effect.orElseSucceed(Config.String(name), () => ""))
  return proxies.some((proxy) => proxy !== "")
})

const proxyVariables = ["HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY"].flatMap((name) => [name, name.toLowerCase()])

const globalDispatcher = (version: number): unknown =>
  Reflect.get(globalThis, Symbol.for(`undici.globalDispatcher.${version}`))

/** Dispatchers are recognized by their shape, because bundlers rename classes. An unknown shape counts as custom. */
const hasCustomDispatcher = (): boolean =>
  [globalDispatcher(1), globalDispatcher(2)].filter(Predicate.isObject).some((dispatcher) =>
    !isAdapter(dispatcher) && !isDefaultAgent(dispatcher)
  )

/** undici 8 publishes an adapter of its dispatcher under version 1. */
const isAdapter = (dispatcher: object): boolean => Predicate.hasProperty(dispatcher.constructor, "wrapHandler")

/**
 * undici cannot report a dispatcher's options. A dispatcher therefore counts as the default only if it equals a new
 * instance of its class without options, and if that comparison detects an option.
 */
const isDefaultAgent = (dispatcher: object): boolean => {
  try {
    // Unlike its subclasses, `Agent` directly extends the class that defines `destroyed`.
    if (!Object.hasOwn(Object.getPrototypeOf(Object.getPrototypeOf(dispatcher)), "destroyed")) return false
    const Agent = dispatcher.constructor as new(options?: object) => object
    const fresh = new Agent()
    return isLike(fresh, dispatcher) && !isLike(fresh, new Agent({ connect: {} }))
  } catch {
    // A proxy agent requires options.
    return false
  }
}

/** Ignores the collections, which hold the open connections. An agent that contains dispatchers is like no other. */
const isLike = (fresh: object, other: object): boolean =>
  ["dispatch", ...Object.getOwnPropertySymbols(fresh)].every((key) => {
    const value: unknown = Reflect.get(fresh, key)
    if (types.isMap(value) || types.isSet(value)) return true
    return !Predicate.hasProperty(value, "dispatch") && textOf(value) === textOf(Reflect.get(other, key))
  })

const textOf = (value: unknown): string => typeof value === "function" ? String(value) : inspect(value)
