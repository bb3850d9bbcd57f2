/**
 * The leader's view of one follower: which entries it has, which to send next, and which are in flight.
 *
 * Until the leader knows where the logs agree, it probes with one message at a time. Then it replicates without
 * waiting for responses, within a limit on messages and bytes. A follower that needs compacted entries receives a
 * snapshot, and no entries until the snapshot is installed. The size of a message follows the link's throughput.
 */
import { type LogIndex, logIndex } from "./Entry.ts"
import type { NodeId, StoreId } from "./Membership.ts"
import type { Snapshot } from "./SnapshotMetadata.ts"

interface Inflight {
  readonly index: LogIndex
  readonly bytes: number
}

export interface Progress {
  readonly mode: "Probe" | "Replicate" | "Snapshot"
  /** The ID of the data directory that acknowledged `matchIndex`; null before the follower has connected. */
  readonly storeId: StoreId | null
  readonly matchIndex: LogIndex
  readonly nextIndex: LogIndex
  /** In Probe mode, whether a probe is outstanding. The leader then waits for the response or the next heartbeat. */
  readonly probing: boolean
  /** In Replicate mode, the unacknowledged messages, oldest first. */
  readonly inflight: ReadonlyArray<Inflight>
  readonly inflightBytes: number
  /** The recently acknowledged bytes: a sum that every quorum check halves. */
  readonly deliveredBytes: number
  /**
   * In Snapshot mode, the snapshot being sent. `nextIndex` then points past the snapshot, so the follower accepts a
   * heartbeat only after it has installed the snapshot.
   */
  readonly snapshot: Snapshot | null
  /** The latest ReadIndex round that the follower has acknowledged. */
  readonly round: number
  /** Whether the follower has responded since the last quorum check. */
  readonly active: boolean
  /** How many heartbeats the leader had sent at the latest response; null before the first. */
  readonly respondedAtHeartbeat: number | null
  /**
   * The other followers that have reported a campaign of this follower since its last response, each with the number of
   * quorum checks for which its report stays valid.
   */
  readonly reporters: ReadonlyMap<NodeId, number>
}

const noReporters: Progress["reporters"] = new Map()

export const initial = (lastIndex: LogIndex, storeId: StoreId | null): Progress => ({
  mode: "Probe",
  storeId,
  matchIndex: logIndex(0),
  nextIndex: logIndex(lastIndex + 1),
  probing: false,
  inflight: [],
  inflightBytes: 0,
  deliveredBytes: 0,
  snapshot: null,
  round: 0,
  active: false,
  respondedAtHeartbeat: null,
  reporters: noReporters
})

/** Switches to Probe mode at `nextIndex`, but never at or below the index that is known to match. */
export const probeFrom = (self: Progress, nextIndex: LogIndex): Progress => ({
  ...self,
  mode: "Probe",
  nextIndex: logIndex(Math.max(nextIndex, self.matchIndex + 1)),
  probing: false,
  inflight: [],
  inflightBytes: 0,
  deliveredBytes: 0,
  snapshot: null
})

/** Resets the progress after a disconnect. Messages in flight may be lost, but acknowledged entries are kept. */
export const disconnected = (self: Progress): Progress =>
  probeFrom(self, self.matchIndex > 0 ? logIndex(self.matchIndex + 1) : self.nextIndex)

/**
 * The size limit for the entries of the next message. Only a complete message restarts the follower's election timer
 * and causes a response, so a message must take a small part of an election timeout: 1 MiB takes 8 s at 1 Mbit/s. The
 * margin is wide, because the link may slow down while the message is queued.
 */
export const messageBytes = (self: Progress): number => 4096 + self.deliveredBytes / 64

/** Records that a message with entries up to `index` was sent. */
export const sent = (self: Progress, index: LogIndex, bytes: number): Progress =>
  self.mode === "Probe" ? { ...self, probing: true } : {
    ...self,
    nextIndex: logIndex(index + 1),
    inflight: [...self.inflight, { index, bytes }],
    inflightBytes: self.inflightBytes + bytes
  }

/** Records that a snapshot was sent, and switches to Snapshot mode. */
export const snapshotSent = (self: Progress, snapshot: Snapshot): Progress => ({
  ...probeFrom(self, logIndex(snapshot.index + 1)),
  mode: "Snapshot",
  snapshot
})

/**
 * The snapshot transfer failed. The leader waits for the next heartbeat before it probes again, because an immediate
 * retry would probably fail too.
 */
export const snapshotFailed = (self: Progress, lastIndex: LogIndex): Progress => ({
  ...probeFrom(self, logIndex(lastIndex + 1)),
  probing: true
})

/** Records that the follower's log matches up to `index`. A stale acknowledgment frees no in-flight slot. */
export const acknowledged = (self: Progress, index: LogIndex): Progress => {
  const matchIndex = logIndex(Math.max(self.matchIndex, index))
  if (self.snapshot !== null && matchIndex < self.snapshot.index) return { ...self, matchIndex }
  const inflight = self.inflight.filter((message) => message.index > matchIndex)
  const inflightBytes = inflight.reduce((bytes, message) => bytes + message.bytes, 0)
  return {
    ...self,
    mode: "Replicate",
    matchIndex,
    // A probe's `nextIndex` was a guess. From here on it follows what was sent.
    nextIndex: logIndex(self.mode === "Probe" ? matchIndex + 1 : Math.max(self.nextIndex, matchIndex + 1)),
    probing: false,
    inflight,
    inflightBytes,
    deliveredBytes: self.deliveredBytes + self.inflightBytes - inflightBytes,
    snapshot: null
  }
}

/**
 * Whether an AppendEntries rejection at `prevLogIndex` is current, rather than a late response to an older message
 * (§5.3).
 *
 * A rejection is stale if the follower has since acknowledged that index. Acting on it would repeat the same probe
 * forever. Rejections are also ignored while a snapshot is in flight, because the follower then rejects every message.
 */
export const isCurrentRejection = (self: Progress, prevLogIndex: LogIndex): boolean =>
  prevLogIndex > self.matchIndex && self.mode !== "Snapshot" &&
  (self.mode === "Replicate" || prevLogIndex === self.nextIndex - 1)

export const responded = (self: Progress, round: number, heartbeats: number): Progress => ({
  ...self,
  active: true,
  respondedAtHeartbeat: heartbeats,
  reporters: noReporters,
  round: Math.max(self.round, round)
})

/** With the default timeouts, a campaigning node repeats its request within two quorum checks. */
export const campaigning = (self: Progress, reporter: NodeId): Progress => ({
  ...self,
  reporters: new Map(self.reporters).set(reporter, 3)
})

/** Starts the period until the next quorum check. */
export const checked = (self: Progress): Progress => ({
  ...self,
  active: false,
  deliveredBytes: Math.floor(self.deliveredBytes / 2),
  reporters: new Map([...self.reporters].flatMap(([id, checks]) => checks > 1 ? [[id, checks - 1]] : []))
})
