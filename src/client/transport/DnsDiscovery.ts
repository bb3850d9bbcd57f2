/**
 * Expands host names into nodes. A name with several addresses, such as that of a headless Kubernetes Service,
 * represents one node per address. Names are resolved whenever a client looks for a node, so addresses may change.
 */
import { Effect } from "effect"
import { isIPv4 } from "node:net"
import { formatAddress, type HostAndPort } from "../../api/Address.ts"
import * as HostNames from "../../net/HostNames.ts"

/** Resolves the configured addresses to a list of nodes, preserving their order and removing duplicates. */
export const expandNodes = (nodes: ReadonlyArray<HostAndPort>): Effect.Effect<ReadonlyArray<HostAndPort>> =>
  Effect.map(Effect.forEach(nodes, expandName, { concurrency: "unbounded" }), (found) => [
    ...new Map(found.flat().map((node) => [formatAddress(node), node])).values()
  ])

const expandName = Effect.fnUntraced(function*(node: HostAndPort): Effect.fn.Return<ReadonlyArray<HostAndPort>> {
  // A slow lookup must not delay the other nodes. After a timeout, the name is resolved when the client connects to it.
  const hosts = yield* HostNames.find(node.host).pipe(
    Effect.timeout(lookupMillisMax),
    Effect.orElseSucceed((): ReadonlyArray<string> => [])
  )
  return isSingleNode(hosts) ? [node] : hosts.map((host) => ({ host, port: node.port, name: node.host }))
})

/** One IPv4 and one IPv6 address count as one node, as for `localhost`: a connection to the name tries both. */
export const isSingleNode = (hosts: ReadonlyArray<string>): boolean => {
  const ipv4Count = hosts.filter(isIPv4).length
  return ipv4Count < 2 && hosts.length - ipv4Count < 2
}

const lookupMillisMax = 1_000
