/**
 * The client addresses that this node advertises to peers and clients. `0.0.0.0` and `::` are meaningless on another
 * machine, so they are advertised only if `peers` uses them too.
 */
import type { NodeId } from "../raft/Membership.ts"
import type { CompatPortConfig } from "./CompatPorts.ts"
import { formatAddress, isWildcard, type Peers } from "./PeerList.ts"

interface Listening {
  readonly nodeId: NodeId
  readonly host: string
  readonly httpPort: number
  readonly rpcPort: number
  readonly peers: Peers
}

/** A node that listens on all interfaces advertises its host from `peers`. */
export const advertisedHost = ({ host, nodeId, peers }: Listening): string =>
  isWildcard(host) ? peers.get(nodeId)?.host ?? host : host

const addressOf = (config: Listening, port: number): string => formatAddress({ host: advertisedHost(config), port })

export const ownAddresses = (config: Listening) => ({
  http: addressOf(config, config.httpPort),
  rpc: addressOf(config, config.rpcPort)
})

/** Returns the advertised addresses of the Redis and etcd ports, if those ports are enabled. */
export const ownCompatAddresses = (
  config: Listening & CompatPortConfig
): { readonly redis?: string; readonly etcd?: string } => ({
  ...config.redisPort !== null && { redis: addressOf(config, config.redisPort) },
  ...config.etcdPort !== null && { etcd: addressOf(config, config.etcdPort) }
})
