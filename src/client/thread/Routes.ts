/**
 * Describes how the renewal thread can reach the cluster as the client does: at the same addresses, with the
 * credentials that opened the client's connection. A connection that the thread cannot reproduce has no route.
 */
import { Effect, Layer, Option } from "effect"
import { formatAddress, type HostAndPort, parseAddress } from "../../api/Address.ts"
import * as Wire from "../../api/rpc/Wire.ts"
import { CurrentHostNames, type HostNames } from "../../net/HostNames.ts"
import type { CredentialsError } from "../ClientErrors.ts"
import { ClientTransport, type Link } from "../transport/ClientTransport.ts"
import { CurrentCredentials } from "../transport/Credentials.ts"
import { isSingleNode } from "../transport/DnsDiscovery.ts"
import { accessTo } from "../transport/HttpOperations.ts"
import { type HeadersError, hostOf, type HttpNode } from "../transport/NodeUrl.ts"
import { hasCustomFetch } from "../transport/streaming/CustomFetch.ts"
import type { HttpTarget, Route, Target } from "./Protocol.ts"
import { RenewalThread } from "./RenewalThread.ts"

/** The engine gets the thread from its transport, so that the commands, which have none, need not load its code. */
export type RoutedTransport = ClientTransport["Service"] & { readonly makeThread?: typeof RenewalThread.make }

export interface RoutedLink extends Link {
  readonly route?: Route | null
}

export type RouteOf = (link: Link) => Effect.Effect<Route | null, CredentialsError | HeadersError>

/** Adds a route to each connection. The layers that provide credentials must wrap the result. */
export const withRoutes = (transport: Layer.Layer<ClientTransport>, routeOf: RouteOf): Layer.Layer<ClientTransport> =>
  Layer.effect(
    ClientTransport,
    Effect.map(ClientTransport, (inner): RoutedTransport => ({
      ...inner,
      makeThread: RenewalThread.make,
      connect: Effect.fnUntraced(function*(...args) {
        const link = yield* inner.connect(...args)
        return { ...link, route: yield* Effect.orElseSucceed(routeOf(link), () => null) }
      })
    }))
  ).pipe(Layer.provide(transport))

export const overRpc = (nodes: ReadonlyArray<HostAndPort>): RouteOf =>
  Effect.fnUntraced(function*({ address }) {
    const names = yield* CurrentHostNames
    const verifiers = yield* yield* CurrentCredentials
    const key = verifiers[0]?.key ?? null
    const preamble = Uint8Array.of(...key === null ? [] : Wire.encodeKey(key), ...Wire.streamPreamble(2))
    const configured = nodes.flatMap((node) => withKnownAddresses(node, names))
    // The client may have followed the leader.
    const isConfigured = configured.some((node) => formatAddress(node) === address)
    const all = isConfigured ? configured : [...Option.toArray(parseAddress(address)), ...configured]
    const targets = all.map((node) => ({ ...node, address: formatAddress(node), verifiers, preamble }))
    return { targets: startingWith(address, targets), fetchSource: null }
  })

export const overHttp = (nodes: ReadonlyArray<HttpNode>): RouteOf =>
  Effect.fnUntraced(function*({ address, isPooled }) {
    const usesFetch = isPooled === true && (yield* yield* CurrentCredentials).length === 0
    if (usesFetch && (yield* hasCustomFetch)) return null
    const targets = (yield* Effect.forEach(nodes, targetsOf)).flat()
    return { targets: startingWith(address, targets), fetchSource: usesFetch ? String(fetch) : null }
  })

/** The verifier of an `https://` URL without credentials. */
const byTrustStore = { pin: null, key: null, own: null }

const targetsOf = Effect.fnUntraced(function*({ headers: own, url }: HttpNode) {
  const access = yield* accessTo(url, own)
  const headers = yield* access.headers
  const { port, protocol } = new URL(url)
  const isTls = protocol === "https:"
  const verifiers = access.verifiers ?? (isTls ? [byTrustStore] : [])
  const node = { host: hostOf(url), port: Number(port || (isTls ? 443 : 80)) }
  return withKnownAddresses(node, yield* CurrentHostNames).map((to): HttpTarget => {
    const address = to === node ? url : `${url} via ${to.host}`
    return { ...to, address, verifiers, url, headers }
  })
})

/** The known addresses need no DNS server, and the name remains valid if they change. */
const withKnownAddresses = (node: HostAndPort, names: HostNames): ReadonlyArray<HostAndPort> => {
  const hosts = names.known(node.host)
  return isSingleNode(hosts) ? [node] : [...hosts.map((host) => ({ host, port: node.port, name: node.host })), node]
}

const startingWith = (address: string, targets: ReadonlyArray<Target>): ReadonlyArray<Target> =>
  targets.toSorted((a, b) => Number(b.address === address) - Number(a.address === address))
