/**
 * Administrative requests: membership changes and leadership transfers. Any node accepts such a request, and the leader
 * executes it at most once. Applying a change twice could do harm, so a request is retried with a new leader only if
 * the previous leader explicitly rejected it.
 */
import { Effect, Queue } from "effect"
import type { Action } from "../raft/Action.ts"
import type { LogIndex, Term } from "../raft/Entry.ts"
import { Event } from "../raft/Event.ts"
import * as LeadershipTransfer from "../raft/LeadershipTransfer.ts"
import type { NodeId } from "../raft/Membership.ts"
import * as MembershipChanges from "../raft/MembershipChanges.ts"
import * as RaftCore from "../raft/RaftCore.ts"
import * as RaftLog from "../raft/RaftLog.ts"
import { isLeading, leaderOf, memberOf, membersOf, type RaftState, wasMember } from "../raft/RaftState.ts"
import { andThen, type Step } from "../raft/StepResult.ts"
import type { AdminOutcome, AdminRefusal, AdminRequest } from "../transport/AdminRequest.ts"
import type { PeerMessageOf } from "../transport/PeerMessage.ts"
import type { Environment } from "./Environment.ts"
import type { HealthExchange } from "./health/HealthExchange.ts"
import { severeLimits } from "./health/Survey.ts"
import { RequestFailed } from "./NodeErrors.ts"
import type { Outbox } from "./peers/Outbox.ts"
import type { Peers } from "./peers/Peers.ts"
import type { Proposer } from "./Proposer.ts"

/** An administrative request that originates on this node. */
export interface AdminSubmitted {
  readonly _tag: "AdminSubmitted"
  readonly pending: PendingAdmin
}

type Stage =
  /**
   * The request is waiting for a leader. If a former leader rejected it, `rejectedIn` is that leader's term, and the
   * request waits for a later term.
   */
  | { readonly _tag: "Waiting"; readonly rejectedIn: Term | null }
  /** The request was forwarded to the leader of `term`. */
  | { readonly _tag: "Forwarded"; readonly to: NodeId; readonly term: Term }
  /** This node is leader and has appended the change. */
  | { readonly _tag: "Appended"; readonly index: LogIndex; readonly term: Term }
  /** This node is leader and is transferring leadership. */
  | { readonly _tag: "Transferring"; readonly term: Term }
  /** The target was asked to campaign, so it may take over even after this node has aborted the transfer. */
  | { readonly _tag: "HandedOver"; readonly term: Term; readonly atMillis: number }

interface PendingAdmin {
  readonly request: string
  readonly ask: AdminRequest
  /** The peer that forwarded the request; null if the request originates on this node. */
  readonly origin: NodeId | null
  /** For a transfer by leader placement, the term in which it was decided. It is never forwarded. */
  readonly placedIn?: Term
  readonly settle: (outcome: AdminOutcome) => void
  /** The deadline for finding a leader, and the overall deadline. */
  readonly leaderDeadlineMillis: number
  readonly deadlineMillis: number
  stage: Stage
}

interface Dependencies {
  readonly env: Environment
  readonly healthExchange: Pick<HealthExchange, "roundTripMillis" | "syncMillis" | "transferStarted">
  readonly inbox: Queue.Enqueue<AdminSubmitted>
  readonly outbox: Pick<Outbox, "post">
  readonly peers: Pick<Peers, "get">
  readonly proposer: Pick<Proposer, "tick">
}

export class Administration {
  readonly #deps: Dependencies
  readonly #pending = new Map<string, PendingAdmin>()
  /** When this node last asked the leader to add each joining node. */
  readonly #joinForwardedAt = new Map<NodeId, number>()

  constructor(deps: Dependencies) {
    this.#deps = deps
  }

  get hasPending(): boolean {
    return this.#pending.size > 0
  }

  /** Enqueues a request and waits a bounded time for its outcome. Interruption ends the wait but not the request. */
  submit(request: string, ask: AdminRequest): Effect.Effect<AdminOutcome, RequestFailed> {
    return Effect.callback((resume) => {
      const isEnqueued = this.#enqueue({ request, ask, settle: (outcome) => resume(Effect.succeed(outcome)) })
      if (!isEnqueued) resume(Effect.fail(new RequestFailed({ reason: "overloaded" })))
    })
  }

  /** Transfers leadership to a faster voter, provided that this node is still the leader of `term`. */
  placeLeader(to: NodeId, term: Term): void {
    this.#enqueue({ request: `placement/${term}`, ask: { _tag: "Transfer", to }, placedIn: term, settle: () => {} })
  }

  /** Registers an administrative request that has been taken from the inbox. */
  add(pending: PendingAdmin): void {
    this.#pending.set(pending.request, pending)
  }

  /** Registers a request that a peer has forwarded. The outcome is sent back to that peer. */
  receiveRequest(origin: NodeId, { ask, request }: PeerMessageOf<"Admin">): void {
    const respond = (outcome: AdminOutcome) => this.#deps.outbox.post(origin, { _tag: "AdminAnswer", request, outcome })
    if (this.#pending.size >= pendingMax) respond({ _tag: "Refused", reason: "in-progress" })
    else this.add(this.#makePending({ request, ask, origin, settle: respond }))
  }

  /** Handles the leader's response. `NotLeader` means that nothing was executed, so the request can be retried. */
  receiveResponse(request: string, outcome: AdminOutcome): void {
    const pending = this.#pending.get(request)
    if (pending === undefined) return
    if (outcome._tag !== "NotLeader") return this.#settle(request, outcome)
    pending.stage = { _tag: "Waiting", rejectedIn: pending.stage._tag === "Forwarded" ? pending.stage.term : null }
  }

  /** Settles the requests forwarded to a disconnected peer as `Unknown`, because their responses are lost. */
  disconnected(peer: NodeId): void {
    for (const { request, stage } of this.#pending.values()) {
      if (stage._tag === "Forwarded" && stage.to === peer) this.#settle(request, unknown)
    }
  }

  /** Moves each pending request to its next stage, if possible. Called once per iteration of the main loop. */
  advance(before: Step): Step {
    if (!this.hasPending) return before
    let step = before
    for (const pending of this.#pending.values()) {
      const { stage } = pending
      if (stage._tag === "Waiting" && stage.rejectedIn !== step[0].term) step = this.#route(step, pending)
      if (pending.stage._tag === "Transferring" && step[1].some(isTimeoutNow)) {
        pending.stage = { _tag: "HandedOver", term: pending.stage.term, atMillis: this.#deps.env.now() }
      }
      const outcome = outcomeOf(step[0], pending, this.#deps.env.now())
      if (outcome) this.#settle(pending.request, outcome)
    }
    return step
  }

  /**
   * Forwards join requests to the leader, because a joining node may be connected only to a follower. The follower asks
   * the leader to add the node, as an operator would, and repeats the request periodically until the node is a member.
   * The leader then dials the new node directly.
   */
  forwardJoinRequests(state: RaftState): void {
    const leader = leaderOf(state)
    if (leader === null || leader === state.self) return
    const now = this.#deps.env.now()
    // Any number of nodes may ask to join, so keep only those that are still within their retry interval.
    for (const [nodeId, at] of this.#joinForwardedAt) {
      if (now >= at + joinRetryMillis) this.#joinForwardedAt.delete(nodeId)
    }
    for (const [nodeId, { joins, storeId }] of state.links) {
      if (joins === null || memberOf(state, nodeId) || wasMember(state, nodeId, storeId)) continue
      if (this.#joinForwardedAt.has(nodeId)) continue
      this.#joinForwardedAt.set(nodeId, now)
      const request = `${state.self}/join/${nodeId}/${storeId}`
      if (this.#pending.has(request)) continue
      const ask: AdminRequest = { _tag: "Change", change: { _tag: "AddLearner", nodeId, raft: joins } }
      this.#enqueue({ request, ask, settle: () => {} })
    }
  }

  #enqueue(fields: Pick<PendingAdmin, "ask" | "placedIn" | "request" | "settle">): boolean {
    if (this.#pending.size >= pendingMax) return false
    const pending = this.#makePending({ ...fields, origin: null })
    return Queue.offerUnsafe(this.#deps.inbox, { _tag: "AdminSubmitted", pending })
  }

  #makePending(fields: Pick<PendingAdmin, "ask" | "origin" | "placedIn" | "request" | "settle">): PendingAdmin {
    const { config, now } = this.#deps.env
    const nowMillis = now()
    return {
      ...fields,
      leaderDeadlineMillis: nowMillis + config.timings.leaderWaitMillis,
      deadlineMillis: nowMillis + timeoutMillis,
      stage: { _tag: "Waiting", rejectedIn: null }
    }
  }

  #settle(request: string, outcome: AdminOutcome): void {
    this.#pending.get(request)?.settle(outcome)
    this.#pending.delete(request)
  }

  #route(step: Step, pending: PendingAdmin): Step {
    const [state] = step
    const { ask, origin, placedIn, request } = pending
    if (isLeading(state) && (placedIn ?? state.term) === state.term) return this.#execute(step, pending)
    const leader = leaderOf(state)
    if (origin !== null || placedIn !== undefined) this.#settle(request, { _tag: "NotLeader" })
    else if (leader !== null && this.#deps.peers.get(leader).isConnected) {
      pending.stage = { _tag: "Forwarded", to: leader, term: state.term }
      this.#deps.outbox.post(leader, { _tag: "Admin", request, ask })
    }
    return step
  }

  /** On the leader: rejects the request, or starts executing it. */
  #execute(step: Step, pending: PendingAdmin): Step {
    const [{ self, term }] = step
    const { ask, request } = pending
    const result = validate(step[0], ask)
    if (result !== null) {
      this.#settle(request, result === "done" ? done(self, term) : { _tag: "Refused", reason: result })
      return step
    }
    if (ask._tag === "Transfer") {
      pending.stage = { _tag: "Transferring", term }
      // The target must write this tick first; otherwise a target with a hung disk would take over whenever the disk
      // recovers. The tick also postpones the next tick, which matters because a target that lacks an entry of another
      // voter cannot be elected.
      const ticked = this.#deps.proposer.tick(step)
      const extraChecks = this.#extraChecks(ask.to === null ? [...step[0].links.keys()] : [ask.to])
      this.#deps.healthExchange.transferStarted(term, pending.placedIn !== undefined)
      return andThen(ticked, (state) => RaftCore.step(state, Event.TransferRequested({ to: ask.to, extraChecks })))
    }
    const next = andThen(step, (state) => RaftCore.step(state, Event.ChangeRequested({ change: ask.change })))
    pending.stage = { _tag: "Appended", index: next[0].log.lastIndex, term }
    return next
  }

  /**
   * The additional quorum checks that a transfer needs. It takes two round trips, and the target writes the last entry
   * and its vote, each possibly behind another write. A stalled disk is not worth waiting for.
   */
  #extraChecks(targets: ReadonlyArray<NodeId>): number {
    const { env, healthExchange } = this.#deps
    const millisFor = (id: NodeId): number => {
      const syncMillis = healthExchange.syncMillis(id) ?? 0
      const isStalled = syncMillis >= severeLimits(env.config.timings).syncMillis
      return 2 * (healthExchange.roundTripMillis(id) ?? 0) + (isStalled ? 0 : 4 * syncMillis)
    }
    const millis = Math.max(0, ...targets.map(millisFor))
    return Math.min(Math.round(millis / env.config.timings.electionMillisMin), extraChecksMax)
  }
}

/** Returns the reason to reject the request, "done" if there is nothing to do, or null if the request can start. */
const validate = (state: RaftState, ask: AdminRequest): AdminRefusal | "done" | null => {
  const result = ask._tag === "Change"
    ? validateChange(state, ask.change)
    : ask.to === state.self
    ? "done"
    : LeadershipTransfer.refusal(state, ask.to)
  if (result === "not-leader") throw new Error("only the leader validates administrative requests")
  return result
}

const validateChange = (
  state: RaftState,
  change: MembershipChanges.Change
): AdminRefusal | "done" | "not-leader" | null => {
  if (change._tag === "Remove") return MembershipChanges.refusal(state, change)
  const members = membersOf(state)
  const existing = members.find(({ nodeId }) => nodeId === change.nodeId)
  if (existing?.raft === change.raft) return "done"
  if (!existing && members.some(({ raft }) => raft === change.raft)) return "address-in-use"
  return MembershipChanges.refusal(state, change)
}

/** Returns the outcome of an administrative request, or null while the request is in progress. */
const outcomeOf = (state: RaftState, pending: PendingAdmin, now: number): AdminOutcome | null => {
  const { stage } = pending
  const timedOut = now < pending.deadlineMillis ? null : unknown
  switch (stage._tag) {
    case "Waiting":
      return now < pending.leaderDeadlineMillis ? null : { _tag: "NoLeader" }
    case "Forwarded":
      return timedOut
    case "Appended":
      return changeOutcome(state, stage.index, stage.term) ?? timedOut
    case "Transferring":
      return transferOutcome(state, stage.term, { _tag: "Refused", reason: "unreachable" }) ?? timedOut
    case "HandedOver":
      return transferOutcome(state, stage.term, now < stage.atMillis + campaignMillisMax ? null : unknown) ?? timedOut
  }
}

/** Returns the outcome of a membership change, if known. A committed change survives leader changes (§5.4.3). */
const changeOutcome = (state: RaftState, index: LogIndex, term: Term): AdminOutcome | null => {
  const isInLog = RaftLog.termAt(state.log, index) === term || index <= state.log.start.index
  if (isInLog && index <= state.commitIndex) return done(leaderOf(state) ?? state.self, state.term)
  return isLeading(state) && state.term === term ? null : unknown
}

const isTimeoutNow = (action: Action): boolean => action._tag === "Send" && action.message._tag === "TimeoutNow"

const transferOutcome = (state: RaftState, term: Term, ifAborted: AdminOutcome | null): AdminOutcome | null => {
  const leader = leaderOf(state)
  if (state.term > term) return leader === null ? null : done(leader, state.term)
  return LeadershipTransfer.isRunning(state) ? null : ifAborted
}

const done = (leaderId: NodeId, term: Term): AdminOutcome => ({ _tag: "Done", leaderId, term })
const unknown: AdminOutcome = { _tag: "Unknown" }

const timeoutMillis = 10_000
/** The leader accepts no commands during a transfer, so even a transfer over a slow link must end soon. */
export const extraChecksMax = 4
/** How long the outcome of an aborted transfer waits for the target's campaign. */
const campaignMillisMax = 2_000
const pendingMax = 64
const joinRetryMillis = 1_000
