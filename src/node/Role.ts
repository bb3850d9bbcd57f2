/**
 * The Raft roles as a state machine (Raft paper, figure 4).
 *
 * Each role is a scoped effect that lasts for at most one term. It forks its timers, heartbeats and replicators into
 * its scope, processes the inbox until the core changes role or term, and returns the next role. Closing the scope
 * interrupts those fibers, so no part of an old role can act in a new one.
 *
 * The inbox is the only way into the core: timer fibers enqueue events and never step the core themselves. Roles are
 * untraced because a span is exported only when it ends, and a role can last for months.
 */
import { Effect, Queue } from "effect"
import type { Term } from "../raft/Entry.ts"
import { Event } from "../raft/Event.ts"
import { leaderOf, type RaftState } from "../raft/RaftState.ts"
import * as Timer from "../time/Timer.ts"
import * as Replicators from "./peers/Replicators.ts"
import type { Replica } from "./ReplicaAssembly.ts"
import { type LeaderFibers, runTurn, TaskObserver, type TurnError } from "./TurnRunner.ts"

/** A state of the role state machine. Each new term starts a new role, even if a follower remains a follower. */
interface Role {
  readonly _tag: RaftState["role"]["_tag"]
  readonly term: Term
}

/** Runs the role state machine until a store fails or the cluster rejects this node. Interruption stops the node. */
export const run = (replica: Replica): Effect.Effect<never, TurnError> =>
  Effect.raceFirst(replica.logWriter.run(), runRoles(replica)).pipe(
    // A snapshot must not continue on a disk that has failed.
    Effect.tapError(() => replica.env.fibers.interruptAll)
  )

const runRoles = Effect.fnUntraced(function*(replica: Replica): Effect.fn.Return<never, TurnError> {
  let role = roleOf(replica.state)
  while (true) role = yield* Effect.annotateLogs(enter(replica, role), { term: role.term })
})

const enter = (replica: Replica, role: Role): Effect.Effect<Role, TurnError> => {
  switch (role._tag) {
    case "Follower":
      return follower(replica, role)
    case "PreCandidate":
    case "Candidate":
      return candidate(replica, role)
    case "Leader":
      return leader(replica, role)
  }
}

/** Follows a leader. Becomes a candidate when the election timer fires. */
const follower = Effect.fnUntraced(function*(replica: Replica, role: Role) {
  if (leaderOf(replica.state) === null) yield* Effect.logInfo("waiting for a leader")
  yield* replica.electionTimer.fork(replica.inbox)
  return yield* processInbox(replica, role, null)
}, Effect.scoped)

/**
 * Collects pre-votes or votes. Becomes leader with a quorum of votes, and follower on discovering a leader or a higher
 * term. Campaigns again when the election timer fires.
 */
const candidate = Effect.fnUntraced(function*(replica: Replica, role: Role) {
  const isPreVote = role._tag === "PreCandidate"
  yield* Effect.logInfo(
    isPreVote ? "starting a pre-vote" : `starting an election in term ${role.term}`
  )
  yield* replica.electionTimer.fork(replica.inbox)
  return yield* processInbox(replica, role, null)
}, Effect.scoped)

/** Replicates the log and drives the replicated clock. Becomes follower on a higher term or when it loses quorum. */
const leader = Effect.fnUntraced(function*(replica: Replica, role: Role) {
  const { env: { config: { timings }, fibers }, inbox, outbox } = replica
  const { term } = role
  const every = (millis: number, event: Event) =>
    Effect.sleep(millis).pipe(Effect.andThen(Queue.offer(inbox, event)), Effect.forever)

  yield* Effect.logInfo(`became leader of term ${term}`)
  yield* fibers.forkScoped(every(timings.heartbeatMillis, Event.HeartbeatDue({ term })))
  yield* fibers.forkScoped(every(timings.electionMillisMin, Event.QuorumCheckDue({ term })))
  yield* fibers.forkScoped(replica.comparison.schedule())
  const tickTimer = yield* Timer.make(Queue.offer(inbox, { _tag: "TickDue", term }))
  const replicators = yield* Replicators.make(fibers, outbox.links)
  yield* replicators.update(replica.state)
  return yield* processInbox(replica, role, { tickTimer, replicators })
}, Effect.scoped)

/** The main loop: processes batches of inbox events until the Raft core leaves `role`. Returns the next role. */
const processInbox = Effect.fnUntraced(function*(replica: Replica, role: Role, leaderFibers: LeaderFibers | null) {
  const observe = yield* TaskObserver
  const nextBatch = Queue.takeAll(replica.inbox)
  while (replica.state.role._tag === role._tag && replica.state.term === role.term) {
    // The applier has reached its time limit and has enqueued an event, so the loop would not wait for I/O and timers.
    if (replica.applier.hasBacklog) yield* Effect.yieldNow
    yield* runTurn(replica, leaderFibers, observe, yield* nextBatch)
  }
  return roleOf(replica.state)
})

const roleOf = ({ role, term }: RaftState): Role => ({ _tag: role._tag, term })
