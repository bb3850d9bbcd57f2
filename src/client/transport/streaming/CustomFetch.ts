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

/** The default dispatcher of undici is an `Agent` without `connect` options. undici has no accessor for the options. */
const hasCustomDispatcher = (): boolean =>
  [globalDispatcher(1), globalDispatcher(2)].filter(Predicate.isObject).some((dispatcher) => {
    const { name } = dispatcher.constructor
    // undici 8 publishes an adapter of its dispatcher under version 1.
    if (name !== "Agent") return name !== "Dispatcher1Wrapper"
    const key = Object.getOwnPropertySymbols(dispatcher).find(({ description }) => description === "options")
    const options = key && dispatcher[key]
    return Predicate.hasProperty(options, "connect") && options.connect !== undefined
  })
