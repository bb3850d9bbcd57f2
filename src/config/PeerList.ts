/**
 * Parses the `peers` setting, a list of entries such as `node1@10.0.0.1:9081`. Errors name the invalid entries.
 */
import { Option, Result, Schema } from "effect"
import { type Address, formatAddress, parseAddress } from "../data/Address.ts"
import { NodeId } from "../raft/Membership.ts"

export type Peers = ReadonlyMap<NodeId, Address>

export { formatAddress, parseAddress }

/** Whether the host stands for all interfaces: `0.0.0.0`, `::`, or another spelling of these. */
export const isWildcard = (host: string): boolean => /^[0.:]+$/.test(host)

const parsePeer = (peer: string): Option.Option<readonly [NodeId, Address]> => {
  const [id, ...address] = peer.split("@")
  return Option.all([Schema.decodeUnknownOption(NodeId)(id), parseAddress(address.join("@"))])
}

const duplicates = (values: ReadonlyArray<string>): ReadonlyArray<string> => [
  ...new Set(values.filter((value, index) => values.indexOf(value) !== index))
]

/** Parses the peer list. Returns the peers, or all errors in the list. */
export const parsePeers = (peers: ReadonlyArray<string>): Result.Result<Peers, ReadonlyArray<string>> => {
  const parsed = peers.map((peer) => ({ peer, entry: parsePeer(peer.trim()) }))
  const malformed = parsed.flatMap(({ entry, peer }) => Option.isNone(entry) ? [peer] : [])
  const entries = parsed.flatMap(({ entry }) => Option.toArray(entry))
  const errors = [
    ...malformed.map((peer) => `${JSON.stringify(peer)} is not node@host:port`),
    ...duplicates(entries.map(([id]) => id)).map((id) => `${id} is listed twice`),
    ...duplicates(entries.map(([, address]) => formatAddress(address))).map((address) => `${address} is listed twice`),
    ...(entries.length > membersMax ? [`${entries.length} nodes exceed the maximum of ${membersMax}`] : [])
  ]
  return errors.length > 0 ? Result.fail(errors) : Result.succeed(new Map(entries))
}

const membersMax = 9
