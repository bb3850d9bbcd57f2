/**
 * What the liveness mode needs from a harness. Nodes are identified by position, and start with the scenario's latency.
 */
import type { NodeId } from "../../../src/raft/Membership.ts"
import type { RaftState } from "../../../src/raft/RaftState.ts"
import type { AdminOutcome } from "../../../src/transport/AdminRequest.ts"

export interface Testbed {
  /** A node that is down has no state. */
  readonly nodes: ReadonlyArray<{ readonly id: NodeId; readonly state: RaftState | undefined }>
  readonly now: () => number
  readonly start: (node: number) => void
  readonly kill: (node: number) => void
  readonly freeze: (node: number, millis: number) => void
  readonly setSyncMillis: (node: number, millis: number) => void
  readonly fillDisk: (node: number, millis: number) => void
  /** Closes the connection, and prevents a new one until `restore`. */
  readonly cut: (a: number, b: number) => void
  /** Drops the messages in one direction until `restore`. The connection stays open until it times out. */
  readonly drop: (from: number, to: number) => void
  readonly restore: (a: number, b: number) => void
  /** Adds to the latency of messages that are sent from now on. As in TCP, a late message delays those behind it. */
  readonly setExtraDelay: (a: number, b: number, millis: number) => void
  readonly propose: (leader: number) => void
  /** Reports null if the harness has no administrative API. */
  readonly transfer: (leader: number, to: number, report: (outcome: AdminOutcome | null) => void) => void
}

/** The interval at which a harness resumes the run. */
export const stepMillis = 10

/** The interval between proposals. */
export const proposalMillis = 110

/** The approximate size of a proposal. It is large enough for a backlog to occupy a thin link. */
export const proposalBytes = 1_000

/** Longer than any run. */
export const foreverMillis = 500_000
