/**
 * Collects the metrics of Raft, the node and the lock table for a scrape.
 */
import { departures, losses, returns } from "../../lock/EndReason.ts"
import { causes } from "../../node/health/Diagnosis.ts"
import { stores } from "../../node/integrity/Corruptions.ts"
import type { Readings } from "../../node/metrics/MetricsSample.ts"
import type { NodeMetrics } from "../../node/metrics/NodeMetrics.ts"
import { roleNames } from "../AuditAndMetricLabels.ts"
import type { Exposition } from "./Exposition.ts"

export const collectRaft = (to: Exposition, { metrics, peers, status }: Readings): void => {
  to.gauge("raft_term", "The current Raft term.", status.term)
  for (const role of Object.values(roleNames)) {
    const isCurrent = roleNames[status.role] === role
    to.gauge("raft_role", "1 for the current Raft role of the node, 0 for the others.", Number(isCurrent), { role })
  }
  to.gauge("raft_has_leader", "Whether the node knows the current leader.", Number(status.leaderId !== null))
  to.gauge("raft_last_log_index", "Index of the last log entry.", status.lastLogIndex)
  to.gauge("raft_commit_index", "Index of the last entry known to be committed.", status.commitIndex)
  to.gauge("raft_applied_index", "Index of the last applied entry.", status.lastApplied)
  to.counter("raft_elections_started_total", "Elections that the node has started.", metrics.electionsStarted)
  to.counter("raft_elections_won_total", "Elections that the node has won.", metrics.electionsWon)
  to.counter("raft_leader_changes_total", "Leader changes that the node has observed.", metrics.leaderChanges)
  to.counter("raft_entries_applied_total", "Entries applied, excluding replay at startup.", metrics.entriesApplied)
  to.histogram(
    "raft_commit_duration_seconds",
    "Time from proposing an entry to applying it on the leader.",
    metrics.commitSeconds
  )
  for (const { isLinked, lagEntries, nodeId, roundTripMillis } of peers) {
    to.gauge("raft_peer_linked", "Whether both connections to a peer are up.", Number(isLinked), {
      peer: nodeId
    })
    if (roundTripMillis !== null) {
      to.gauge("raft_peer_round_trip_seconds", "Estimated round trip to a peer.", roundTripMillis / 1000, {
        peer: nodeId
      })
    }
    if (lagEntries === null) continue
    to.gauge("raft_follower_lag_entries", "Entries by which a follower lags behind the leader.", lagEntries, {
      peer: nodeId
    })
  }
}

export const collectNode = (to: Exposition, readings: Readings): void => {
  const { inboxLength, inboxLengthMax, metrics, requestsPending, snapshotBytes, status } = readings
  to.counter("turns_total", "Batches of input (turns) that the node has processed.", metrics.turns)
  to.histogram("turn_duration_seconds", "Duration of a turn, which does not wait for the disk.", metrics.turnSeconds)
  to.histogram("log_append_duration_seconds", "Duration of a log write, including fsync.", metrics.appendSeconds)
  to.gauge("inbox_length", "Messages waiting for the next turn.", inboxLength)
  to.gauge("inbox_length_max", "Inbox length above which requests are rejected.", inboxLengthMax)
  to.gauge(
    "requests_pending",
    "Requests in flight, including acquires that wait for a lock.",
    requestsPending
  )
  to.gauge(
    "writes_stalled",
    "Whether the node rejects writes because its disk is full or its log was deleted or replaced.",
    Number(status.stalled !== null)
  )
  for (const cause of causes) {
    const isFound = status.diagnoses.some((found) => found.nodeId === status.nodeId && found.cause === cause)
    to.gauge("diagnosis", "Whether the node has diagnosed this problem in itself.", Number(isFound), { cause })
  }
  to.counter(
    "clock_dropped_seconds_total",
    "Time for which this leader was paused, which extends leases.",
    metrics.clockDroppedMicros / 1e6
  )
  to.gauge("snapshot_index", "Index of the last entry in the latest snapshot.", status.snapshotIndex)
  to.gauge("snapshot_size_bytes", "Size of the latest snapshot.", snapshotBytes)
  to.counter("snapshots_taken_total", "Snapshots that the node has written.", metrics.snapshotsTaken)
  to.counter("snapshots_failed_total", "Snapshots that the node could not write.", metrics.snapshotsFailed)
  to.counter("snapshots_installed_total", "Snapshots installed from a leader.", metrics.snapshotsInstalled)
  to.counter("replica_comparisons_total", "Comparisons of the node's state with a majority.", metrics.comparisons)
  to.counter("replica_divergences_total", "Comparisons in which the node's state differed.", metrics.divergences)
  to.counter("replica_repairs_total", "Diverged states that a snapshot of the majority replaced.", metrics.repairs)
  collectAdmission(to, readings)
  collectScrubs(to, readings)
}

const collectAdmission = (to: Exposition, { admission }: Readings): void => {
  const { delayMillis, inProgress, queued, rejected, window } = admission
  to.gauge("admission_in_progress", "Window slots that admitted requests use; waiters of locks use none.", inProgress)
  to.gauge("admission_window", "The current limit on admitted requests in progress.", window)
  to.gauge("admission_queue_length", "Requests that wait for admission.", queued)
  to.gauge("admission_queue_delay_seconds", "How long the oldest request has waited for admission.", delayMillis / 1000)
  to.counter("admission_rejections_total", "Requests that admission control rejected as overloaded.", rejected)
}

const collectScrubs = (to: Exposition, { metrics: { diskCorruptions, diskRepairs, scrubs } }: Readings): void => {
  to.counter("scrubs_total", "Completed verifications of the log and the snapshot on the disk.", scrubs)
  for (const store of stores) {
    to.counter("disk_corruptions_total", "Times that the node has found corrupt data.", diskCorruptions[store], {
      store
    })
  }
  for (const store of stores) {
    to.counter("disk_repairs_total", "Times that the node has replaced corrupt data.", diskRepairs[store], { store })
  }
}

export const collectLocks = (to: Exposition, readings: Readings): void => {
  const { metrics, refusals, status: { memory }, totals } = readings
  to.gauge("locks", "Locks that are held or waited for.", totals.locks)
  to.gauge("locks_held", "Current grants.", totals.held)
  to.gauge("lock_waiters", "Acquires that wait in a queue.", totals.waiting)
  to.gauge("sessions", "Open sessions.", totals.sessions)
  to.gauge("state_bytes", "Estimated memory used by locks, sessions and run keys.", memory.usedBytes)
  if (memory.maxBytes !== null) {
    to.gauge("state_max_bytes", "Memory quota for locks, sessions and run keys.", memory.maxBytes)
  }
  to.counter("state_refusals_total", "Requests that this leader rejected because of the memory quota.", refusals)
  to.counter("sessions_opened_total", "Sessions opened.", metrics.sessionsOpened)
  to.counter("session_renewals_total", "Session renewals.", metrics.sessionsRenewed)
  to.counter("lock_grants_total", "Locks granted.", metrics.grants)
  to.counter("lock_notices_total", "Revocation notices sent to holders.", metrics.notices)
  collectEndReasons(to, metrics)
  to.counter("lock_deadlocks_total", "Acquires rejected because of a deadlock.", metrics.deadlocks)
  to.histogram(
    "lock_wait_duration_seconds",
    "How long an acquire waited for its grant; 0 if it was granted at once.",
    metrics.waitSeconds
  )
  to.histogram("lock_hold_duration_seconds", "How long a grant lasted.", metrics.holdSeconds)
  to.counter(
    "fencing_rejections_total",
    "Releases by a non-holder, and checks of a token that no current holder has.",
    metrics.fencingRejections
  )
}

// Each series exists from the start, because `rate()` misses the first increment of a new series.
const collectEndReasons = (to: Exposition, { endedHolds, endedWaits }: NodeMetrics): void => {
  for (const reason of losses) {
    to.counter("lock_expiries_total", "Locks that their holders have lost.", endedHolds.get(reason) ?? 0, { reason })
  }
  for (const reason of returns) {
    to.counter("lock_releases_total", "Locks that were released.", endedHolds.get(reason) ?? 0, { reason })
  }
  for (const reason of departures) {
    to.counter("lock_waits_ended_total", "Waits that ended without the lock.", endedWaits.get(reason) ?? 0, { reason })
  }
}
