/**
 * Derives this node's identity and its peers from the settings. Both are required, because guessing them could
 * bootstrap a separate cluster.
 */
import { Result } from "effect"
import type { NodeId } from "../raft/Membership.ts"
import type { Address } from "../transport/Transport.ts"
import { isWildcard, parsePeers, type Peers } from "./PeerList.ts"
import { flagName, variableName } from "./SettingDefinition.ts"
import type { Key, ParsedSettings } from "./SettingsReader.ts"

export interface Cluster {
  readonly nodeId: NodeId
  readonly peers: Peers
  /** The address at which peers reach this node. */
  readonly self: Address
  /** Whether this node only joins a cluster, and takes no part in a bootstrap. */
  readonly joins: boolean
}

/**
 * Derives the node's ID, address and peers. If the node joins an existing cluster, `peers` must list at least one
 * member, and need not list this node.
 */
export const clusterOf = (parsed: ParsedSettings, joins: boolean): Result.Result<Cluster, ReadonlyArray<string>> => {
  const { describe, values: { bootstrap, nodeId, peers: written } } = parsed
  const missing = [...unset(parsed, "nodeId"), ...unset(parsed, "peers")]
  if (written === null) return Result.fail(missing)
  const peers = parsePeers(written)
  if (Result.isFailure(peers)) {
    return Result.fail([...missing, `peers ${describe("peers", written)}: ${peers.failure.join("; ")}`])
  }
  if (nodeId === null) return Result.fail(missing)
  const onlyJoins = joins || (bootstrap === "manual" && !peers.success.has(nodeId))
  const cluster = onlyJoins ? joining(parsed, nodeId, peers.success) : bootstrapping(nodeId, peers.success)
  return Result.mapError(cluster, (must) => [`peers ${describe("peers", written)}, but must ${must}`])
}

const bootstrapping = (nodeId: NodeId, peers: Peers): Result.Result<Cluster, string> => {
  const self = peers.get(nodeId)
  return self === undefined
    ? Result.fail(`include this node, ${nodeId}`)
    : Result.succeed({ nodeId, peers, self, joins: false })
}

const joining = (
  { values: { host, raftPort } }: ParsedSettings,
  nodeId: NodeId,
  peers: Peers
): Result.Result<Cluster, string> => {
  if ([...peers.keys()].every((id) => id === nodeId)) return Result.fail("list a member of the cluster to join")
  const named = peers.get(nodeId)
  if (named !== undefined) return Result.succeed({ nodeId, peers, self: named, joins: true })
  if (host === null || raftPort === null) return Result.fail(`include this node, ${nodeId}, unless raftPort is set`)
  if (isWildcard(host)) return Result.fail(`include this node, ${nodeId}, because peers cannot reach it at ${host}`)
  const self = { host, port: raftPort }
  return Result.succeed({ nodeId, peers: new Map([...peers, [nodeId, self]]), self, joins: true })
}

const unset = ({ isGiven }: ParsedSettings, key: Key): ReadonlyArray<string> =>
  isGiven(key)
    ? []
    : [`${key} is not set: use --${flagName(key)}, ${variableName(key)}, "${key}" in a config file, or a profile`]
