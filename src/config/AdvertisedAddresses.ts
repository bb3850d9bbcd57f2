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

/**
 * Returns the advertised address for a port. A node that listens on all interfaces advertises its host from `peers`.
 */
const addressOf = ({ host, nodeId, peers }: Listening, port: number): string =>
  formatAddress({ host: isWildcard(host) ? peers.get(nodeId)?.host ?? host : host, port })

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
