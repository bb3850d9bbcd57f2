/**
 * The nodes behind the names that a client is given. A name with several addresses stands for as many nodes, such as
 * that of a headless Service in Kubernetes. Names are resolved whenever a client looks for a node, so addresses may
 * change.
 */
import { Effect } from "effect"
import { isIPv6 } from "node:net"
import { formatAddress, type HostAndPort } from "../../api/Address.ts"
import * as HostNames from "../../net/HostNames.ts"

/** Each node once, in the order of the names. */
export const expandNodes = (nodes: ReadonlyArray<HostAndPort>): Effect.Effect<ReadonlyArray<HostAndPort>> =>
  Effect.map(Effect.forEach(nodes, behind, { concurrency: "unbounded" }), (found) => [
    ...new Map(found.flat().map((node) => [formatAddress(node), node])).values()
  ])

const behind = Effect.fnUntraced(function*(node: HostAndPort): Effect.fn.Return<ReadonlyArray<HostAndPort>> {
  // If a look-up is slow, the client must still reach nodes with other names. It waits for this one when it connects.
  const hosts = yield* HostNames.find(node.host).pipe(
    Effect.timeout(lookupMillisMax),
    Effect.orElseSucceed((): ReadonlyArray<string> => [])
  )
  const ofSix = hosts.filter(isIPv6).length
  // One IPv4 and one IPv6 address belong to one node, as for `localhost`: a connection to the name tries both.
  const isOne = ofSix < 2 && hosts.length - ofSix < 2
  return isOne ? [node] : hosts.map((host) => ({ host, port: node.port, name: node.host }))
})

const lookupMillisMax = 1_000
