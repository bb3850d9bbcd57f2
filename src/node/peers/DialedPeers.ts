/**
 * Decides which peers this node dials. The members come from the log. For each member, the address that the member
 * announces itself is preferred, then the configured address, then the address in the log.
 */
import { Effect, Option } from "effect"
import type { NodeConfig } from "../../config/NodeConfig.ts"
import { parseAddress } from "../../config/PeerList.ts"
import type { Member, NodeId } from "../../raft/Membership.ts"
import { type Config, configAt, isLeading, memberOf, membersOf, type RaftState } from "../../raft/RaftState.ts"
import type { Address } from "../../transport/Transport.ts"
import type { Outbox } from "./Outbox.ts"
import { membershipStatus, type PeerAdmission } from "./PeerAdmission.ts"
import type { Peers } from "./Peers.ts"

interface Dependencies {
  readonly peerAdmission: Pick<PeerAdmission, "mayBeAhead">
  readonly config: Pick<NodeConfig["Service"], "nodeId" | "peers">
  readonly outbox: Pick<Outbox, "links">
  readonly peers: Pick<Peers, "all" | "connectedHello">
}

export class DialedPeers {
  readonly #deps: Dependencies
  /** A cache of parsed addresses, which are needed on every update but rarely change. */
  readonly #parsed = new Map<string, Address>()
  #addresses: ReadonlyMap<NodeId, Address>

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#addresses = new Map([...deps.config.peers].filter(([id]) => id !== deps.config.nodeId))
  }

  get addresses(): ReadonlyMap<NodeId, Address> {
    return this.#addresses
  }

  /** Reconfigures the transport if the peers or their addresses have changed. */
  update(state: RaftState): Effect.Effect<void> {
    return Effect.suspend(() => {
      const next = this.#select(state)
      const hasChanged = next.size !== this.#addresses.size || [...next].some(([id, { host, port }]) => {
        const before = this.#addresses.get(id)
        return before?.host !== host || before.port !== port
      })
      if (!hasChanged) return Effect.void
      this.#addresses = next
      return this.#deps.outbox.links.setPeers(next)
    })
  }

  #select(state: RaftState): ReadonlyMap<NodeId, Address> {
    const { peerAdmission, config, peers } = this.#deps
    const selected = new Map<NodeId, Address>()
    const add = (id: NodeId, address: Address | undefined) => {
      if (id !== state.self && address) selected.set(id, address)
    }
    // Dial the configured peers even if the log does not list them. This node may have the data of another cluster, or
    // of one that removed it, and it learns that from their rejections.
    for (const [id, address] of config.peers) {
      if (!isRemovalCommitted(state, id) && !this.#wasAdmittedInError(state, id)) add(id, address)
    }
    // A log that does not list this node is old or empty, so any known peer may be ahead.
    if (!memberOf(state, state.self)) {
      for (const [id, address] of this.#addresses) add(id, address)
    }
    // Keep a connected non-member while it may be ahead of this node.
    for (const [id, { hello, isConnected }] of peers.all()) {
      if (!isConnected || !hello || hello.joins || memberOf(state, id)) continue
      if (peerAdmission.mayBeAhead(state, hello)) add(id, this.#parse(hello.raft))
    }
    // Keep a removed follower until it has learned of its removal.
    if (isLeading(state)) {
      for (const id of state.role.progress.keys()) add(id, this.#addresses.get(id))
    }
    for (const { nodeId, raft } of [...committedMembers(state), ...membersOf(state)]) {
      add(nodeId, config.peers.get(nodeId) ?? this.#parse(raft))
    }
    return selected
  }

  /**
   * Whether a connected peer should not have been admitted. This node may admit a non-member while its own log is
   * behind, and later find that the peer is neither a member nor ahead. The caller then drops the connection, and the
   * peer is rejected when it redials.
   */
  #wasAdmittedInError(state: RaftState, id: NodeId): boolean {
    const hello = this.#deps.peers.connectedHello(id)
    if (!hello || hello.joins || !memberOf(state, state.self)) return false
    const status = membershipStatus(state, hello)
    return (status === "removed" || status === "unknown") && !this.#deps.peerAdmission.mayBeAhead(state, hello)
  }

  #parse(text: string): Address | undefined {
    const cached = this.#parsed.get(text)
    if (cached !== undefined) return cached
    const address = Option.getOrUndefined(parseAddress(text))
    if (this.#parsed.size >= parsedMax) this.#parsed.clear()
    if (address) this.#parsed.set(text, address)
    return address
  }
}

const parsedMax = 64

/**
 * While a membership change is pending, returns the members of the last committed membership. This node keeps dialing a
 * removed member until the removal is committed. At startup the list is empty, because no entry is known to be
 * committed.
 */
const committedMembers = (state: RaftState): ReadonlyArray<Member> => {
  const committed = configAt(state, state.commitIndex)
  return committed === undefined || committed === state.configs.at(-1) ? [] : committed.membership.members
}

/**
 * Whether the peer's removal is committed. If so, the connection to the peer is dropped. When the peer redials, every
 * node rejects it, not only the leader.
 */
export const isRemovalCommitted = (
  { commitIndex, configs }: Pick<RaftState, "commitIndex" | "configs">,
  id: NodeId
): boolean => {
  const committed = configs.findLastIndex(({ index }) => index <= commitIndex)
  if (committed < 1) return false
  const includesPeer = ({ membership: { members } }: Config) => members.some(({ nodeId }) => nodeId === id)
  return configs.slice(0, committed).some(includesPeer) && !configs.slice(committed).some(includesPeer)
}
