/**
 * Applies committed entries to the lock store, settles the requests that they decide, and publishes their events.
 */
import { Queue } from "effect"
import type { SessionHash } from "../lock/Identifiers.ts"
import { entryBytes, LogIndex, logIndex, Term } from "../raft/Entry.ts"
import { Event } from "../raft/Event.ts"
import * as RaftLog from "../raft/RaftLog.ts"
import { leaderOf, type RaftState } from "../raft/RaftState.ts"
import type { Snapshot } from "../raft/SnapshotMetadata.ts"
import { CommitAnnouncer } from "./CommitAnnouncer.ts"
import type { Environment } from "./Environment.ts"
import { type ClusterEvent, EventLog } from "./EventLog.ts"
import type { LockStore } from "./LockStore.ts"
import type { MemoryQuota } from "./MemoryQuota.ts"
import type { Requests } from "./requests/PendingRequests.ts"
import type { RetryDue } from "./requests/Router.ts"

/** Signals that committed entries remain to be applied after the time limit for one batch was reached. */
export interface ApplyDue {
  readonly _tag: "ApplyDue"
}

interface Dependencies {
  readonly env: Environment
  readonly inbox: Queue.Enqueue<ApplyDue | RetryDue | Event>
  readonly lockStore: LockStore["Service"]
  readonly memoryQuota: Pick<MemoryQuota, "applied">
  readonly requests: Requests
}

export class Applier {
  /** Lock and leader events, for watchers. */
  readonly events: EventLog
  readonly #deps: Dependencies
  readonly #noticeListeners = new Set<(session: SessionHash) => void>()
  readonly #announcer: CommitAnnouncer
  #index: LogIndex
  #term: Term
  #time: number
  #bytes = 0
  #hasBacklog = false
  #awaited: { readonly index: LogIndex; readonly callback: () => void } | null = null

  /** `snapshot` is the snapshot from which the lock store was restored, if any. */
  constructor(deps: Dependencies, snapshot: Snapshot | null) {
    this.#deps = deps
    this.#announcer = new CommitAnnouncer(deps.env.config.timings.heartbeatMillis)
    this.#index = snapshot?.index ?? LogIndex.make(0)
    this.#term = snapshot?.term ?? Term.make(0)
    this.#time = snapshot?.time ?? 0
    this.events = new EventLog(deps.env.config.eventsKept, this.#index, deps.env.now)
  }

  /** The index of the last applied entry. */
  get index(): LogIndex {
    return this.#index
  }

  /** The term of the last applied entry. */
  get term(): Term {
    return this.#term
  }

  /** The timestamp of the last applied entry. Stale reads use it as the current time. */
  get time(): number {
    return this.#time
  }

  /** The total size of the entries that this process has applied. */
  get bytes(): number {
    return this.#bytes
  }

  /** Whether the latest `apply` stopped at its time limit. */
  get hasBacklog(): boolean {
    return this.#hasBacklog
  }

  /** Calls the listener for each session that has a new revocation notice. Returns an unsubscribe function. */
  onNotice(listener: (session: SessionHash) => void): () => void {
    this.#noticeListeners.add(listener)
    return () => this.#noticeListeners.delete(listener)
  }

  /**
   * Calls the callback when the lock store has applied exactly the entries up to `index`, which may be now. Replaces
   * any earlier callback. There is no call if a snapshot skips the entry. Returns a function that cancels the call.
   */
  whenApplied(index: LogIndex, callback: () => void): () => void {
    this.#awaited = { index, callback }
    if (index === this.#index) this.#notifyAwaited()
    return () => void (this.#awaited = null)
  }

  /**
   * Applies committed entries until a time limit is reached. The next iteration of the main loop applies the rest. The
   * limit lets a node keep responding to its peers while it replays a long log at startup. A diverged state is left
   * as it is, so that it produces no more replies or events.
   */
  apply(state: RaftState): void {
    this.#hasBacklog = false
    if (this.#index >= state.commitIndex || state.isDiverged) return
    const { env, inbox } = this.#deps
    const deadline = env.now() + applyMillisMax
    while (this.#index < state.commitIndex) {
      if (env.now() >= deadline) {
        this.#hasBacklog = true
        Queue.offerUnsafe(inbox, { _tag: "ApplyDue" })
        break
      }
      this.#applyNext(state)
    }
    this.events.wake()
    if (state.role._tag === "Leader" && this.#index === state.log.lastIndex) this.#announceCommit(state.term)
  }

  #announceCommit(term: Term): void {
    const { env, inbox, lockStore } = this.#deps
    if (!this.#announcer.isDue(lockStore.table().latestKeyChanges(), env.now)) return
    Queue.offerUnsafe(inbox, Event.AnnouncementDue({ term }))
  }

  /** Called when an installed snapshot has replaced the state of the lock store. Only a repair can move backward. */
  skipTo(snapshot: Snapshot): void {
    this.#index = snapshot.index
    this.#term = snapshot.term
    this.#time = snapshot.time
    // The skipped entries may have decided requests, whose replies are now lost.
    this.#deps.requests.failSent()
    this.events.jump(snapshot.index)
  }

  #notifyAwaited(): void {
    const { callback } = this.#awaited!
    this.#awaited = null
    callback()
  }

  #applyNext(state: RaftState): void {
    const { env: { metrics, now, traces }, lockStore, memoryQuota, requests } = this.#deps
    const index = logIndex(this.#index + 1)
    const entry = RaftLog.entryAt(state.log, index)!
    const startedAt = traces?.now()
    const { access, events, requests: contained, settled, sessionsToNotify } = lockStore.apply(entry)
    if (startedAt !== undefined) traces?.applied(index, startedAt, settled, (request) => requests.get(request))
    memoryQuota.applied(index)
    this.#bytes += entryBytes(entry)
    this.#index = index
    this.#time = entry.time
    if (this.#awaited?.index === index) this.#notifyAwaited()
    const startsTerm = entry.term !== this.#term
    metrics.applied(index, now, settled, events)
    this.events.add(index, startsTerm ? [leaderEvent(state, entry.term), ...events] : events)
    for (const session of sessionsToNotify) for (const listener of this.#noticeListeners) listener(session)
    if (startsTerm) this.#startTerm(state, entry.term)
    // A node that replays a long log at startup has no requests yet.
    if (requests.size === 0) return
    // A request that is still pending after its entry is applied is waiting for a lock. A later entry settles it.
    for (const request of contained) requests.markQueued(request)
    for (const { reply, request } of settled) requests.settle(request, reply)
    for (const { reply, request } of access ?? []) requests.settle(request, reply)
    // Notify after each entry, so that clients can continue while the next entry is applied.
    requests.notifySettled()
  }

  /**
   * Called when the first entry of a term is applied. At that point, every request sent to an earlier leader has either
   * been applied or will never commit, so pending requests can be retried. A leader also announces its commit index
   * immediately, which lets the followers retry their requests.
   */
  #startTerm({ role, term }: RaftState, appliedTerm: Term): void {
    const { inbox } = this.#deps
    this.#term = appliedTerm
    Queue.offerUnsafe(inbox, { _tag: "RetryDue" })
    if (role._tag === "Leader" && appliedTerm === term) Queue.offerUnsafe(inbox, Event.AnnouncementDue({ term }))
  }
}

/** Builds the event for a new term. The log does not record leaders, so the leader of a past term is null. */
const leaderEvent = (state: RaftState, term: Term): ClusterEvent => ({
  kind: "leader",
  term,
  leaderId: state.term === term ? leaderOf(state) : null
})

const applyMillisMax = 10
