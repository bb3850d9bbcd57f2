/**
 * Counts the events of a simulation run. The counts expose vacuous runs: a run without elections, crashes and commits
 * proves nothing. A hash of all steps shows whether two runs were identical.
 */
import type { Action } from "../../raft/Action.ts"
import type { Entry } from "../../raft/Entry.ts"
import type { Member } from "../../raft/Membership.ts"
import { membersOf, type RaftState } from "../../raft/RaftState.ts"
import type { Turn } from "../World.ts"
import type { Faults } from "./Faults.ts"
import type { Counts } from "./SimClient.ts"
import type { SimNetwork } from "./SimNetwork.ts"
import type { SimNode } from "./SimNode.ts"

export class RunStats {
  turns = 0
  elections = 0
  /** The number of times that a running leader stepped down. */
  depositions = 0
  commits = 0
  reads = 0
  truncations = 0
  /** The number of membership entries after the bootstrap that only recorded the store ID of a member's disk. */
  records = 0
  crashes = 0
  wipes = 0
  cuts = 0
  pauses = 0
  diskFaults = 0
  clockSteps = 0
  /** Counters of client requests, their outcomes, and client faults. */
  sessions = 0
  grants = 0
  releases = 0
  cancellations = 0
  losses = 0
  clientCrashes = 0
  clientPauses = 0
  forceReleases = 0
  notices = 0
  deadlocks = 0
  skips = 0
  /**
   * Counters of membership changes, nodes that learned of their removal, and leadership transfers with their elections.
   */
  additions = 0
  promotions = 0
  demotions = 0
  departures = 0
  removals = 0
  transfers = 0
  handovers = 0
  lost = 0
  repeated = 0
  /** Counters of snapshots that were taken, sent, lost in transfer, and installed with or without keeping the log. */
  snapshots = 0
  snapshotsSent = 0
  transfersLost = 0
  installs = 0
  installsKeepingLog = 0
  compactions = 0
  /** Restarts at which the snapshot was ahead of the log. */
  resets = 0
  recoveryMillisMax = 0
  hash = 0x811c9dc5

  turned(now: number, { actions, after, before, node }: Turn<SimNode>): void {
    this.turns += 1
    if (before.role._tag !== "Leader" && after.role._tag === "Leader") this.elections += 1
    if (before.role._tag === "Leader" && after.role._tag !== "Leader") this.depositions += 1
    this.commits += after.commitIndex - before.commitIndex
    let installs = false
    let handsOver = false
    for (const action of actions) {
      installs ||= action._tag === "InstallSnapshot"
      handsOver ||= isTransferVoteRequest(action)
      if (action._tag === "ConfirmRead") this.reads += 1
      if (action._tag === "SendSnapshot") this.snapshotsSent += 1
      if (action._tag === "CompactLog") this.compactions += 1
      if (action._tag === "InstallSnapshot") this[action.keepsLog ? "installsKeepingLog" : "installs"] += 1
      if (action._tag !== "PersistEntries") continue
      const [first] = action.entries
      if (first && first.index <= before.log.lastIndex) this.truncations += 1
      if (first && after.role._tag === "Leader") this.#appended(before, first)
    }
    if (isHandingOver(after) && !isHandingOver(before)) this.transfers += 1
    if (handsOver) this.handovers += 1
    if (after.snapshot !== before.snapshot && !installs) this.snapshots += 1
    const { commitIndex, log, role, term } = after
    const nodeCode = node.id.charCodeAt(4)
    this.#mix(now * 1000)
    this.#mix(nodeCode)
    this.#mix(role._tag.length)
    this.#mix(term)
    this.#mix(log.lastIndex)
    this.#mix(commitIndex)
    this.#mix(actions.length)
  }

  /** Counts the membership change, if any, in an entry that a leader has appended. */
  #appended(before: RaftState, { index, payload }: Entry): void {
    if (payload._tag !== "Config" || index === 1) return
    const [was, is] = [membersOf(before), payload.membership.members]
    const change = is.length > was.length ? "additions" : is.length < was.length ? "departures" : changeOf(was, is)
    this[change] += 1
  }

  faulted(
    { clockSteps, crashes, cuts, pauses, diskFaults, wipes }: Faults,
    { lost, repeated, transfersLost }: SimNetwork,
    nodes: ReadonlyArray<SimNode>
  ): void {
    const resets = nodes.reduce((sum, node) => sum + node.resets, 0)
    Object.assign(this, { resets, crashes, cuts, pauses, diskFaults, clockSteps, wipes, lost, repeated, transfersLost })
  }

  recovered(millis: number): void {
    this.recoveryMillisMax = millis
  }

  clients({ pauses, ...counts }: Counts): void {
    Object.assign(this, counts, { clientPauses: pauses })
    const { cancellations, clientCrashes, grants, losses, releases, sessions } = counts
    for (const count of [grants, cancellations, losses, pauses, releases, sessions, clientCrashes]) this.#mix(count)
  }

  /** Adds the counts of another run. */
  add(other: RunStats): void {
    for (const key of counted) this[key] += other[key]
    this.recoveryMillisMax = Math.max(this.recoveryMillisMax, other.recoveryMillisMax)
    this.#mix(other.hash)
  }

  /** Returns the names of the counters that are still 0. A set of runs has full coverage only if the list is empty. */
  missing(kinds: ReadonlyArray<Counted> = counted): ReadonlyArray<Counted> {
    return kinds.filter((key) => this[key] === 0)
  }

  counts(): Readonly<Record<Counted, number>> {
    return Object.fromEntries(counted.map((key) => [key, this[key]])) as Record<Counted, number>
  }

  #mix(part: number): void {
    this.hash = Math.imul(this.hash ^ part, 0x01000193) >>> 0
  }
}

const isTransferVoteRequest = (action: Action): boolean =>
  action._tag === "SendAfterSync" && action.message._tag === "RequestVote" && action.message.transfer

const isHandingOver = ({ role }: RaftState): boolean => role._tag === "Leader" && role.transfer !== null

const changeOf = (was: ReadonlyArray<Member>, is: ReadonlyArray<Member>): "promotions" | "demotions" | "records" => {
  const voters = (members: ReadonlyArray<Member>) => members.filter(({ voter }) => voter).length
  return voters(is) > voters(was) ? "promotions" : voters(is) < voters(was) ? "demotions" : "records"
}

const counted = [
  "turns",
  "elections",
  "depositions",
  "commits",
  "reads",
  "truncations",
  "records",
  "crashes",
  "wipes",
  "cuts",
  "pauses",
  "diskFaults",
  "clockSteps",
  "sessions",
  "grants",
  "releases",
  "cancellations",
  "losses",
  "clientCrashes",
  "clientPauses",
  "forceReleases",
  "notices",
  "deadlocks",
  "skips",
  "additions",
  "promotions",
  "demotions",
  "departures",
  "removals",
  "transfers",
  "handovers",
  "lost",
  "repeated",
  "snapshots",
  "snapshotsSent",
  "transfersLost",
  "installs",
  "installsKeepingLog",
  "compactions",
  "resets"
] as const

export type Counted = (typeof counted)[number]
