/**
 * Finds out how `fetch` reaches each node, so that the renewal thread takes the same path and bypasses no proxy. The
 * settings of a dispatcher or a wrapper cannot be read, so the client observes the socket of its own first request.
 */
import { Config, Effect } from "effect"
import { subscribe, unsubscribe } from "node:diagnostics_channel"
import type { Socket } from "node:net"
import type { HostAndPort } from "../../api/Address.ts"
import { CurrentHostNames } from "../../net/HostNames.ts"
import { basicAuthorizationOf, endpointOf } from "../transport/NodeUrl.ts"
import { hasCustomFetch } from "../transport/streaming/CustomFetch.ts"
import type { ForwardProxy, HttpTarget } from "./Protocol.ts"

/** The other end of a socket of `fetch`. `isForwarded` is set if the request named the whole URL, as for a proxy. */
interface Peer extends HostAndPort {
  readonly isForwarded: boolean
}

/** A message on undici's diagnostics channel. */
interface SentHeaders {
  readonly request: { readonly origin: unknown; readonly path: string }
  readonly socket: Pick<Socket, "remoteAddress" | "remotePort">
}

const channel = "undici:client:sendHeaders"

export class FetchPaths {
  readonly #peers = new Map<string, Peer>()

  /** Runs an effect that connects to the node at this URL, and records where `fetch` sends its request. */
  observe<A, E, R>(url: string, connect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    const seen: Array<Peer> = []
    const listener = (message: unknown) => {
      const { request: { origin, path }, socket: { remoteAddress: host, remotePort: port } } = message as SentHeaders
      const isForwarded = !path.startsWith("/")
      const isOwn = (isForwarded ? path : String(origin).replace(/\/$/, "") + path).startsWith(`${url}/`)
      if (isOwn && host !== undefined && port !== undefined) seen.push({ host, port, isForwarded })
    }
    const record = Effect.sync(() => {
      // The application may reach the same node in another way at the same time.
      if (seen.some(({ port }) => port !== seen[0]!.port)) this.#peers.delete(url)
      else if (seen.length > 0) this.#peers.set(url, seen.at(-1)!)
    })
    return Effect.acquireUseRelease(
      Effect.sync(() => subscribe(channel, listener)),
      () => Effect.tap(connect, record),
      () => Effect.sync(() => unsubscribe(channel, listener))
    )
  }

  /** Replaces the direct connections to the nodes by those that `fetch` would make, as far as they are known. */
  readonly targetsFor = Effect.fnUntraced({ self: this }, function*(this: FetchPaths, all: ReadonlyArray<HttpTarget>) {
    const byName = all.filter(({ address, url }) => address === url)
    const observed: Array<HttpTarget> = []
    for (const target of byName) {
      const peer = this.#peers.get(target.url)
      if (peer !== undefined) observed.push(...yield* through(peer, target))
    }
    const others = all.filter(({ host, url }) => !observed.some((one) => one.url === url && one.host === host))
    // The proxy may reach the other nodes too.
    const { proxy } = observed.find((target) => target.proxy !== undefined) ?? {}
    if (proxy !== undefined) {
      const unobserved = byName.filter(({ url }) => !this.#peers.has(url))
      const isTunnel = ({ verifiers }: HttpTarget) => proxy.isTunnel || verifiers.length > 0
      return [
        ...observed,
        ...unobserved.map((target) => ({ ...target, proxy: { ...proxy, isTunnel: isTunnel(target) } }))
      ]
    }
    if (yield* hasCustomFetch) return observed
    return [...observed, ...others.map((target) => ({ ...target, fetchSource: String(fetch) }))]
  })
}

/** Returns the target that connects to this peer, or none if the peer is a proxy that the environment does not name. */
const through = Effect.fnUntraced(function*(
  { host, isForwarded, port }: Peer,
  target: HttpTarget
): Effect.fn.Return<ReadonlyArray<HttpTarget>> {
  const url = yield* proxyFor(target.url)
  const isProxyPort = url !== null && endpointOf(url).port === port
  const isOwnAddress = host === target.host || (yield* CurrentHostNames).known(target.host).includes(host)
  if (!isForwarded && port === target.port && (isOwnAddress || !isProxyPort)) {
    return [{ ...target, host, name: target.host }]
  }
  if (!isProxyPort) return []
  const authorization = basicAuthorizationOf(url)
  const proxy: ForwardProxy = {
    host,
    port,
    name: endpointOf(url).host,
    isTls: url.protocol === "https:",
    isTunnel: !isForwarded,
    headers: authorization === null ? {} : { "proxy-authorization": authorization }
  }
  return [{ ...target, proxy }]
})

/** The proxy that the environment names for this URL, with undici's precedence. */
const proxyFor = Effect.fnUntraced(function*(url: string) {
  const names = [...url.startsWith("https:") ? ["https_proxy", "HTTPS_PROXY"] : [], "http_proxy", "HTTP_PROXY"]
  const values = yield* Effect.forEach(names, (name) => Effect.orElseSucceed(Config.String(name), () => ""))
  return URL.parse(values.find((value) => value !== "") ?? "")
})
