/**
 * Reaches an issuer through the proxy in `HTTPS_PROXY`, unless `NO_PROXY` exempts its host. The proxy only opens a
 * tunnel, so the node still verifies the issuer's certificate.
 */
import { Config, Data, Effect, Result, type Scope } from "effect"
import { HttpsProxyAgent } from "https-proxy-agent"
import { Buffer } from "node:buffer"
import type { Agent } from "node:https"
import { BlockList, isIP } from "node:net"
import { unescape } from "node:querystring"

/** The lowercase name takes precedence, as in curl. */
const variable = (name: string): Effect.Effect<string> =>
  Config.String(name.toLowerCase()).pipe(
    Config.orElse(() => Config.String(name)),
    Effect.orElseSucceed(() => "")
  )

/** The host of a URL, without the brackets of an IPv6 address. */
export const hostOf = ({ hostname }: URL): string => hostname.replace(/^\[|\]$/g, "")

const isInSubnet = (host: string, entry: string): boolean =>
  Result.getOrElse(
    Result.try(() => {
      const [network = "", bits] = entry.split("/")
      const family = isIP(host) === 6 ? "ipv6" : "ipv4"
      const subnet = new BlockList()
      subnet.addSubnet(network, Number(bits), family)
      return subnet.check(host, family)
    }),
    () => false
  )

/** An entry is `*`, an address, a subnet, or a domain with its subdomains. An address or domain may have a port. */
const exempts = (entry: string, target: URL): boolean => {
  if (entry.includes("/")) return isInSubnet(hostOf(target), entry)
  const domain = entry.replace(/^\*?\./, "")
  const names = [hostOf(target), target.hostname, `${target.hostname}:${target.port || 443}`]
  return entry === "*" || names.some((name) => name === domain || name.endsWith(`.${domain}`))
}

class ProxyError extends Data.TaggedError("ProxyError")<{ readonly message: string }> {}

/** Returns the proxy for this URL, or null for a direct connection. */
export const proxyFor = Effect.fnUntraced(function*(target: URL): Effect.fn.Return<URL | null, ProxyError> {
  const text = (yield* variable("HTTPS_PROXY")).trim()
  const exemptions = (yield* variable("NO_PROXY")).toLowerCase().match(/[^\s,]+/g) ?? []
  if (text === "" || exemptions.some((entry) => exempts(entry, target))) return null
  const proxy = URL.parse(text.includes("://") ? text : `http://${text}`)
  if (proxy?.protocol === "http:" || proxy?.protocol === "https:") return proxy
  // The value may contain a password, so the error does not quote it.
  return yield* new ProxyError({ message: "HTTPS_PROXY must be an http:// or https:// URL" })
})

/** Returns an agent that opens its tunnels through this proxy. They close with the scope. */
export const agentFor = ({ origin, password, username }: URL): Effect.Effect<Agent, never, Scope.Scope> =>
  Effect.map(Effect.abortSignal, (signal) => {
    // The credentials stay out of the URL, because the agent prints it if `DEBUG` is set.
    const credentials = Buffer.from(unescape(`${username}:${password}`)).toString("base64")
    const headers = username === "" ? {} : { "Proxy-Authorization": `Basic ${credentials}` }
    return new HttpsProxyAgent(origin, { headers, signal, rejectUnauthorized: true })
  })
