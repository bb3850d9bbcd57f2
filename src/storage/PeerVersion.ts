/**
 * What a node reported about its release in a handshake. These records are stored outside the log and exchanged between
 * nodes: see `node/peers/MemberVersions.ts`.
 */
import { Schema } from "effect"
import { StoreId } from "../raft/Membership.ts"

export const PeerVersion = Schema.Struct({
  storeId: StoreId,
  /** How many times the node's log store had been opened. A start without a write shares its count with the next. */
  boots: Schema.Natural,
  /** The peer protocol version that the handshake agreed on. */
  protocol: Schema.Natural,
  /** The node's memory limit for lock state, in bytes; 0 if it reported none. */
  memoryLimit: Schema.Natural
})
export type PeerVersion = typeof PeerVersion.Type
