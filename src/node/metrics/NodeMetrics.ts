/**
 * A node's counters and histograms, kept as plain numbers so that updates are almost free. Most change once per turn;
 * the lock metrics change whenever a grant begins or ends.
 *
 * Entries that are replayed at startup were counted by the previous process, and are not counted again.
 */
import { ShortLivedMap } from "../../data/ShortLivedMap.ts"
import type { EndReason } from "../../lock/EndReason.ts"
import type { LockEvent } from "../../lock/LockEvent.ts"
import type { Settled } from "../../lock/LockReply.ts"
import type { NodeId } from "../../raft/Membership.ts"
import { isLeading, leaderOf, type RaftState } from "../../raft/RaftState.ts"
import { Histogram } from "./Histogram.ts"

const latencyBuckets = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5]
const lockDurationBuckets = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10, 30, 60, 300, 1800, 3600, 21_600, 86_400]

export class NodeMetrics {
  turns = 0
  entriesApplied = 0
  electionsStarted = 0
  electionsWon = 0
  leaderChanges = 0
  clockDroppedMicros = 0
  snapshotsTaken = 0
  snapshotsFailed = 0
  snapshotsInstalled = 0
  comparisons = 0
  divergences = 0
  repairs = 0
  scrubs = 0
  readonly diskCorruptions = { log: 0, snapshot: 0 }
  readonly diskRepairs = { log: 0, snapshot: 0 }
  sessionsOpened = 0
  sessionsRenewed = 0
  grants = 0
  notices = 0
  deadlocks = 0
  /** Counts releases by non-holders, and checks of fencing tokens that are no longer valid. */
  fencingRejections = 0
  readonly endedHolds = new Map<EndReason, number>()
  readonly endedWaits = new Map<EndReason, number>()
  readonly turnSeconds = new Histogram(latencyBuckets)
  readonly appendSeconds = new Histogram(latencyBuckets)
  readonly commitSeconds = new Histogram(latencyBuckets)
  readonly waitSeconds = new Histogram(lockDurationBuckets)
  readonly holdSeconds = new Histogram(lockDurationBuckets)
  /** The proposal time of each entry that this leader has not applied yet, by log index. */
  readonly #proposed = new ShortLivedMap<number, number>()
  /** The last log index at startup. Entries up to this index are not counted again. */
  readonly #countedTo: number
  #leader: NodeId | null = null
  #leaderTerm = 0

  constructor(lastIndex: number) {
    this.#countedTo = lastIndex
  }

  proposed(index: number, atMillis: number): void {
    this.#proposed.set(index, atMillis)
  }

  applied(index: number, now: () => number, settled: ReadonlyArray<Settled>, events: ReadonlyArray<LockEvent>): void {
    const proposedAt = this.#proposed.get(index)
    if (proposedAt !== undefined) {
      this.#proposed.delete(index)
      this.commitSeconds.observe((now() - proposedAt) / 1000)
    }
    if (index <= this.#countedTo) return
    this.entriesApplied++
    for (const { reply } of settled) this.#count(reply._tag)
    for (const event of events) this.#countEvent(event)
  }

  /** Updates the election metrics from the Raft state before and after an iteration of the main loop. */
  turned(before: RaftState, after: RaftState): void {
    this.turns++
    const isElection = after.term > before.term && (after.role._tag === "Candidate" || isLeading(after))
    if (isElection) this.electionsStarted++
    if (isLeading(after) && (!isLeading(before) || before.term !== after.term)) this.electionsWon++
    if (!isLeading(after)) this.#proposed.clear()
    const leader = leaderOf(after)
    if (leader === null || (leader === this.#leader && after.term === this.#leaderTerm)) return
    this.#leader = leader
    this.#leaderTerm = after.term
    this.leaderChanges++
  }

  #count(tag: Settled["reply"]["_tag"]): void {
    if (tag === "SessionRenewed") this.sessionsRenewed++
    else if (tag === "SessionOpened") this.sessionsOpened++
    else if (tag === "NotHolder") this.fencingRejections++
    else if (tag === "Deadlock") this.deadlocks++
  }

  #countEvent({ kind, millis, reason }: LockEvent): void {
    if (kind === "granted") {
      this.grants++
      this.waitSeconds.observe(millis / 1000)
    } else if (kind === "notice") this.notices++
    else if (kind === "left") add(this.endedWaits, reason!)
    else if (kind !== "queued" && kind !== "changed") {
      this.holdSeconds.observe(millis / 1000)
      add(this.endedHolds, reason!)
    }
  }
}

const add = (counts: Map<EndReason, number>, reason: EndReason): void => {
  counts.set(reason, (counts.get(reason) ?? 0) + 1)
}
