/**
 * The node's inbox: one bounded queue that carries every message, timer and request to the role fiber. It is the only
 * way into the Raft core.
 *
 * Each part of the node defines the events that it enqueues, and receives only the enqueue side of the queue. Timer
 * events carry their term or timer number, so that stale ones can be ignored.
 */
import type { Queue } from "effect"
import type { Event } from "../raft/Event.ts"
import type { LogStoreError } from "../storage/LogStore.ts"
import type { TransportEvent } from "../transport/Transport.ts"
import type { AdminSubmitted } from "./Administration.ts"
import type { ApplyDue } from "./Applier.ts"
import type { TickDue } from "./Proposer.ts"
import type { RetryDue } from "./requests/Router.ts"
import type { Submitted } from "./requests/Submitter.ts"
import type { SnapshotFetched } from "./snapshots/SnapshotFetcher.ts"
import type { SnapshotRequested } from "./snapshots/Snapshotter.ts"

export type NodeEvent =
  /** Passed to the core unchanged: timers, completed syncs and the results of snapshot work. */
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

/** Fails when the log can no longer be written, which stops the node. */
export type Inbox = Queue.Queue<NodeEvent, LogStoreError>

/** When the inbox is full, callers get `overloaded` immediately and peer connections are not read. */
export const inboxLengthMax = 16_384
