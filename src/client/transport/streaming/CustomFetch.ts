/**
 * Detects whether a program has changed how `fetch` connects. A WebSocket would bypass that proxy or those TLS
 * settings, so the client then uses plain HTTP. A wrapper around the global `fetch` does not count, because frameworks
 * and tracers install wrappers that leave the connection unchanged.
 */
import { Config, Effect, Predicate } from "effect"
import { FetchHttpClient } from "effect/http"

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

/** The default is an `Agent` without `connect` options. Unlike its subclasses, it directly extends `DispatcherBase`. */
const isDefaultAgent = (dispatcher: object): boolean => {
  const options = privateField(dispatcher, "options")
  if (!Predicate.isObject(options) || privateField(dispatcher, "factory") === undefined) return false
  const base = Object.getPrototypeOf(Object.getPrototypeOf(dispatcher))
  return options["connect"] === undefined && Object.hasOwn(base, "destroyed") &&
    privateField(dispatcher, "clients") instanceof Map
}

const privateField = (object: object, name: string): unknown => {
  const key = Object.getOwnPropertySymbols(object).find(({ description }) => description === name)
  return key && Reflect.get(object, key)
}
