/**
 * Decides whether this node's applied state may be used to serve clients.
 *
 * Each AppendEntries announces the leader's commit index. The *age* of the state is the time since the latest
 * announcement that this node has applied. The age grows with any fault: a disk, a partition, a pause, a snapshot
 * transfer or a divergence. It does not grow if all nodes are slow, because the commit index then slows down too.
 * Announcements may arrive late, so the age is at least that of the latest complete probe (`LeaderProbes.ts`).
 * A new leader counts only once it has committed an entry, because until then it remains leader without a quorum.
 *
 * - The state is *current* while the node has a leader, has applied an announcement of the last half second, and has no
 *   probe that is incomplete after half a second. Otherwise, a decision needs the leader's confirmation.
 * - The state is *stale* once the fault has outlasted an ordinary election or lag. Requests that wait for the state to
 *   change then end, so that their clients retry on another node.
 * - The state is *unknown* from the start of the process until the node has caught up with a leader. Only a leader can
 *   report which entries are committed, so the state lacks the log after the latest snapshot, and has no age.
 *
 * While a probe is incomplete, waits continue and renewals need no confirmation. After any interruption of the
 * heartbeats, authorization requires a prompt round trip to the leader. An isolated leader counts as current until its
 * quorum check fails, but commits nothing meanwhile.
 *
 * Every reader of local state needs a rule in this list:
 *
 * - Authorization, and the recheck of open requests and connections, confirm the access table with the leader unless
 *   the state is current (`AccessConfirmation.ts`).
 * - The lookup of a new key or identity, account listings and `accounts apply` use the leader's copy of the table if it
 *   is newer (`LatestAccessTable.ts`). The copy must fit in one 16 MiB frame.
 * - Queued acquires, long polls and their renewals, retries after a leader change, event streams, and etcd's watches,
 *   `Lock`, `Campaign` and `Observe` end when the state is stale.
 * - The removal of a waiter that has lost its permission queries the leader when the state is stale.
 * - A node that is behind rejects backups, and requests to enable authentication.
 * - Stale reads fail while the state is unknown, and the dashboard's overview marks its counts.
 * - The status, metrics and the revision in etcd's lease responses are served as they are.
 * - A node that is behind subtracts the age from the time until grants resume after a restore. The leader enforces that
 *   delay.
 * - The hash of a session, the first guess of a Redis command, the Redlock warning and the exemption of a resumed wait
 *   from the rate limit are hints, which decide no result.
 * - A delayed read of an etcd waiter's predecessor is used only if it is newer than the call's linearizable read.
 * - The grace period for the acquires of a closed WebSocket pauses while the node has no leader. The log decides what
 *   their withdrawal ends.
 * - A pushed revocation notice may be late, because the response to the next renewal also carries it.
 */
import { Deferred, Effect } from "effect"
import type { LogIndex, Term } from "../raft/Entry.ts"
import { termAt } from "../raft/RaftLog.ts"
import { hasCommittedInTerm, isLeading, leaderOf, type RaftState } from "../raft/RaftState.ts"
import * as CoalescedTimers from "../time/CoalescedTimers.ts"
import type { Environment } from "./Environment.ts"
import type { EventLog } from "./EventLog.ts"
import type { ClusterHealth } from "./health/ClusterHealth.ts"
import type { LeaderProbes } from "./LeaderProbes.ts"

/** Why a state is stale: no leader reaches the node, committed entries remain unapplied, or the state is wrong. */
export type Staleness = "leaderless" | "behind" | "diverged"

export type FreshnessView = Pick<Freshness, "currentSince" | "followingSince" | "isKnown" | "staleness" | "untilStale">

export const currentAgeMillisMax = 500

/** How long a committed entry may remain unapplied while a leader is in contact. */
export const lagMillisMax = 1_000

/** How long an election may take, unless `leaderWaitMillis` is longer. */
const electionMillis = 2_000

/** The interval between checks, each of which sends a probe. */
const checkMillis = 250

/** Two seconds of probes. They are counted, so that an election or a pause of this process adds nothing. */
const lateProbesMax = 8

/** An announcement is merged into the previous one within this time, or beyond this number. */
const resolutionMillis = 50
const announcementsMax = 1_024

interface Dependencies {
  readonly env: Pick<Environment, "config" | "now">
  readonly events: Pick<EventLog, "resume" | "suspend">
  readonly health: Pick<ClusterHealth, "isTooSlow">
  readonly probes: Pick<LeaderProbes, "applied" | "asOfMillis" | "incompleteCount" | "send">
  readonly state: () => RaftState
}

export class Freshness {
  readonly #deps: Dependencies
  readonly #startedAtMillis: number
  /** The announcements that this node has not applied, oldest first. */
  readonly #unapplied: Array<{ index: number; readonly atMillis: number; readonly contactMillis: number }> = []
  /** The highest commit index of any term. A new leader may start with a lower one. */
  #commitIndex = 0
  #announcedTerm = 0
  #announcedAtMillis = -Infinity
  /** The total time in contact with a leader. It omits elections and pauses, during which no node could catch up. */
  #contactMillis = 0
  #hasCaughtUp = false
  #isKnown = false
  /** When the latest applied announcement arrived. */
  #asOfMillis: number
  #followingSince = Infinity
  /** Counted in checks, so that a pause of this process is not taken for a missing leader. */
  #silentMillis = 0
  #isDiverged = false
  #staleness: Staleness | null = null
  #becameStale = Deferred.makeUnsafe<Staleness>()

  constructor(deps: Dependencies) {
    this.#deps = deps
    this.#asOfMillis = this.#startedAtMillis = deps.env.now()
  }

  /** The monotonic time since which heartbeats have been applied without interruption, however late they arrived. */
  get followingSince(): number | null {
    const { env, state } = this.#deps
    const isRecent = this.#hasCaughtUp && env.now() - this.#asOfMillis < currentAgeMillisMax
    const hasLeader = leaderOf(state()) !== null && hasCommittedInTerm(state())
    return isRecent && !this.#isDiverged && hasLeader ? this.#followingSince : null
  }

  /** Equals `followingSince` while the state is current; otherwise null. */
  get currentSince(): number | null {
    const { env, probes } = this.#deps
    const isProbeLate = env.now() - (probes.asOfMillis ?? -Infinity) >= checkMillis + currentAgeMillisMax
    return isProbeLate ? null : this.followingSince
  }

  /** The age of the state, counted at most from the start of the process; 0 only while the state is current. */
  get ageMillis(): number {
    const { env, probes } = this.#deps
    const asOfMillis = Math.min(this.#asOfMillis, probes.asOfMillis ?? this.#startedAtMillis)
    return this.currentSince === null ? Math.max(1, Math.floor(env.now() - asOfMillis)) : 0
  }

  /** Whether this node has caught up with the leader of its term, apart from an ordinary lag. */
  get isCaughtUp(): boolean {
    return this.#hasCaughtUp && this.#announcedTerm === this.#deps.state().term && !this.#isBehind()
  }

  /** Whether the state has been up to date at some time since this process started. */
  get isKnown(): boolean {
    return this.#isKnown
  }

  get staleness(): Staleness | null {
    return this.#staleness
  }

  readonly untilStale: Effect.Effect<Staleness> = Effect.suspend(() =>
    this.#staleness === null ? Deferred.await(this.#becameStale) : Effect.succeed(this.#staleness)
  )

  /** Detects a stale state. A node without input runs no turns, so this needs a timer. */
  readonly monitor: Effect.Effect<never> = Effect.forever(Effect.map(CoalescedTimers.pause(checkMillis), () => {
    this.#update()
    this.#silentMillis += checkMillis
    this.#deps.probes.send()
  }))

  /** Records the commit index of the leader of `term`. */
  announced(term: Term, commitIndex: LogIndex): void {
    if (term < this.#deps.state().term || term < this.#announcedTerm) return
    this.#announcedTerm = term
    this.#silentMillis = 0
    const index = this.#commitIndex = Math.max(this.#commitIndex, commitIndex)
    const atMillis = this.#deps.env.now()
    const contactMillis = this.#contactMillis += Math.min(checkMillis, atMillis - this.#announcedAtMillis)
    this.#announcedAtMillis = atMillis
    const last = this.#unapplied.at(-1)
    const isFull = this.#unapplied.length === announcementsMax
    if (last !== undefined && (isFull || atMillis - last.atMillis < resolutionMillis)) last.index = index
    else this.#unapplied.push({ index, atMillis, contactMillis })
  }

  /** Records the last applied index at the end of a turn. */
  applied(index: LogIndex): void {
    const state = this.#deps.state()
    if (isLeading(state)) this.announced(state.term, state.commitIndex)
    while (!this.#isDiverged && this.#unapplied.length > 0 && this.#unapplied[0]!.index <= index) {
      const now = this.#deps.env.now()
      if (!this.#hasCaughtUp || now - this.#asOfMillis >= currentAgeMillisMax) this.#followingSince = now
      const { atMillis } = this.#unapplied.shift()!
      if (hasCommittedInTerm(state)) this.#asOfMillis = atMillis
      this.#hasCaughtUp = true
      // A new leader's commit index may be as low as that of its snapshot, until it commits an entry of its term.
      this.#isKnown ||= termAt(state.log, index) === state.term
    }
    this.#deps.probes.applied(index, this.#asOfMillis)
    if (this.#staleness !== null) this.#update()
  }

  setDiverged(isDiverged: boolean): void {
    this.#isDiverged = isDiverged
    this.#update()
  }

  #isBehind(): boolean {
    return this.#unapplied.length > 0 && this.#contactMillis - this.#unapplied[0]!.contactMillis >= lagMillisMax
  }

  #diagnose(): Staleness | null {
    if (this.#isDiverged) return "diverged"
    // No other node would serve the leader's clients sooner.
    if (isLeading(this.#deps.state())) return null
    const { electionMillisMax, leaderWaitMillis } = this.#deps.env.config.timings
    if (this.#silentMillis >= electionMillisMax + Math.max(electionMillis, leaderWaitMillis)) return "leaderless"
    // An overloaded leader delays the probes of all followers, and moving their clients would add to its load.
    const { health, probes } = this.#deps
    const isDelayed = probes.incompleteCount > lateProbesMax && health.isTooSlow
    return this.#isBehind() || isDelayed ? "behind" : null
  }

  #update(): void {
    const staleness = this.#diagnose()
    if (staleness === this.#staleness) return
    this.#staleness = staleness
    if (staleness === null) {
      this.#becameStale = Deferred.makeUnsafe()
      this.#deps.events.resume()
    } else {
      this.#deps.events.suspend()
      Deferred.doneUnsafe(this.#becameStale, Effect.succeed(staleness))
    }
  }
}
