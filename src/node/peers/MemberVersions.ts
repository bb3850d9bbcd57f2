/**
 * Remembers the protocol version and memory limit that each member last reported, so that both are known while the
 * member is down, also after a restart or a leader change.
 *
 * A node records each handshake and reports it to its connected peers. It sends all its records to a peer that
 * connects, ahead of any vote, so a leader also knows the members that it has never met. The latest handshake wins. If
 * a member is known to have restarted since its record was made, its version is unknown: it may have been downgraded
 * meanwhile.
 */
import type { Member, NodeId, StoreId } from "../../raft/Membership.ts"
import { membersOf, type RaftState } from "../../raft/RaftState.ts"
import type { PeerVersion } from "../../storage/PeerVersion.ts"
import type { PeerVersionStore } from "../../storage/PeerVersionStore.ts"
import type { Hello } from "../../transport/Transport.ts"
import type { Outbox } from "./Outbox.ts"
import type { Peers } from "./Peers.ts"
import type { StaleStoreDetector } from "./StaleStoreDetector.ts"

/** Beyond this many records, the oldest records of former members are dropped. */
export const recordsMax = 64

interface Dependencies {
  readonly outbox: Pick<Outbox, "post">
  readonly peers: Pick<Peers, "all" | "get">
  readonly staleStores: Pick<StaleStoreDetector, "markOf">
  readonly state: () => RaftState
  readonly versionStore: PeerVersionStore["Service"]
}

export class MemberVersions {
  readonly #deps: Dependencies
  /** Keyed by store, because a replaced node keeps its name. Ordered from least to most recently updated. */
  readonly #records: Map<StoreId, PeerVersion>

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#records = new Map(deps.versionStore.recovered.map((record) => [record.storeId, record]))
  }

  /** Returns what the member reported in its latest handshake with any node, or undefined if that is unknown. */
  of({ nodeId, storeId }: Pick<Member, "nodeId" | "storeId">): PeerVersion | undefined {
    const { peers, staleStores } = this.#deps
    const { hello, isConnected } = peers.get(nodeId)
    if (isConnected) return this.#records.get(hello!.storeId)
    const record = storeId === null ? undefined : this.#records.get(storeId)
    return record !== undefined && record.boots >= (staleStores.markOf(storeId)?.boots ?? 0) ? record : undefined
  }

  /** Records a handshake. Call after `Peers.connected`. */
  connected(peer: NodeId, { boots, memoryLimit, storeId }: Hello, protocol: number): void {
    const record: PeerVersion = { storeId, boots, protocol, memoryLimit }
    const known = this.#records.get(storeId)
    if (known?.boots !== boots || known.protocol !== protocol || known.memoryLimit !== memoryLimit) {
      this.#store([record])
      for (const [other] of this.#deps.peers.all()) if (other !== peer) this.#send(other, [record])
    }
    this.#send(peer, [...this.#records.values()].filter((other) => other.storeId !== storeId))
  }

  /** Merges the records of a peer. */
  received(records: ReadonlyArray<PeerVersion>): void {
    const newer = records.filter((record) => this.#supersedes(record))
    if (newer.length > 0) this.#store(newer)
  }

  /**
   * A start is counted only with its first write, so two starts of an idle node can share a count. Their order is then
   * unknown, and the more restrictive record wins, unless this node has a live connection to that node.
   */
  #supersedes({ boots, memoryLimit, protocol, storeId }: PeerVersion): boolean {
    const known = this.#records.get(storeId)
    if (known?.boots !== boots) return boots > (known?.boots ?? -1)
    if (this.#connectedStores().includes(storeId)) return false
    if (protocol !== known.protocol) return protocol < known.protocol
    return (memoryLimit || Infinity) < (known.memoryLimit || Infinity)
  }

  #connectedStores(): ReadonlyArray<StoreId> {
    return [...this.#deps.peers.all()].flatMap(([, { hello, isConnected }]) => isConnected ? [hello!.storeId] : [])
  }

  #store(records: ReadonlyArray<PeerVersion>): void {
    for (const record of records) {
      this.#records.delete(record.storeId)
      this.#records.set(record.storeId, record)
    }
    const { state, versionStore } = this.#deps
    const inUse = new Set([...membersOf(state()).map(({ storeId }) => storeId), ...this.#connectedStores()])
    for (const storeId of this.#records.keys()) {
      if (this.#records.size > recordsMax && !inUse.has(storeId)) this.#records.delete(storeId)
    }
    versionStore.save([...this.#records.values()])
  }

  #send(to: NodeId, versions: ReadonlyArray<PeerVersion>): void {
    if (this.#deps.peers.get(to).isConnected && versions.length > 0) {
      this.#deps.outbox.post(to, { _tag: "MemberVersions", versions })
    }
  }
}
