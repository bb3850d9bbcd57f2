/**
 * The node's inbox: one bounded queue that carries every message, timer and request to the role fiber. It is the only
 * way into the Raft core.
 *
 * Each part of the node defines the events that it enqueues, and receives only the enqueue side of the queue. Timer
 * events carry their term or timer number, so that stale ones can be ignored.
 */
import type { Queue } from "effect"
import type { Event } from "../raft/Event.ts"
import type { TransportEvent } from "../transport/Transport.ts"
import type { AdminSubmitted } from "./Administration.ts"
import type { ApplyDue } from "./Applier.ts"
import type { ComparisonDue, StateHashed } from "./comparison/Comparison.ts"
import type { TickDue } from "./Proposer.ts"
import type { RetryDue } from "./requests/Router.ts"
import type { Submitted } from "./requests/Submitter.ts"
import type { SnapshotFetched } from "./snapshots/SnapshotFetcher.ts"
import type { SnapshotRequested } from "./snapshots/Snapshotter.ts"

export type NodeEvent =
  /** Events passed unchanged to the Raft core: timers, completed disk syncs and the results of snapshot operations. */
  | Event
  /** Peer messages and connection changes. */
  | { readonly _tag: "Transport"; readonly event: TransportEvent }
  | Submitted
  | AdminSubmitted
  | TickDue
  | ApplyDue
  | RetryDue
  | SnapshotFetched
  | SnapshotRequested
  | ComparisonDue
  | StateHashed

/** The node's event queue. A defect in a background fiber fails the queue, which stops the node. */
export type Inbox = Queue.Queue<NodeEvent>

/** The inbox capacity. While the inbox is full, requests fail with `overloaded` and peer connections are not read. */
export const inboxLengthMax = 16_384
