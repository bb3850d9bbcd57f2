/**
 * The Raft roles as a state machine (Raft paper, figure 4).
 *
 * Each role is a scoped effect that lasts for at most one term. It forks its timers, heartbeats and replicators into
 * its scope, processes the inbox until the core changes role or term, and returns the next role. Closing the scope
 * interrupts those fibers, so no part of an old role can act in a new one.
 *
 * The inbox is the only way into the core: timer fibers enqueue events and never step the core themselves.
 */
import { Effect, Queue } from "effect"
import type { Term } from "../raft/Entry.ts"
import { Event } from "../raft/Event.ts"
import { leaderOf, type RaftState } from "../raft/RaftState.ts"
import { forkBeside } from "./Host.ts"
import { NodeEvent } from "./NodeEvent.ts"
import * as Replicators from "./peers/Replicators.ts"
import type { Replica } from "./Replica.ts"
import { type RoleFibers, takeTurn } from "./Tasks.ts"
import * as Alarm from "./time/Alarm.ts"

/** A state of the machine. */
export interface Role {
  readonly _tag: RaftState["role"]["_tag"]
  readonly term: Term
}

/** Runs one role after another until a store fails or the cluster rejects this node. Interrupt it to stop the node. */
export const run = Effect.fnUntraced(function*(replica: Replica) {
  let role = roleOf(replica.state)
  while (true) role = yield* Effect.annotateLogs(enter(replica, role), { term: role.term })
})

const enter = (replica: Replica, role: Role) => {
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

const follower = Effect.fnUntraced(function*(replica: Replica, role: Role) {
  if (leaderOf(replica.state) === null) yield* Effect.logInfo("has no leader yet")
  return yield* processInbox(replica, role, yield* forkElectionTimer(replica))
}, Effect.scoped)

const candidate = Effect.fnUntraced(function*(replica: Replica, role: Role) {
  yield* Effect.logInfo(
    role._tag === "PreCandidate"
      ? "asks its peers whether it could win an election"
      : `stands for election in term ${role.term}`
  )
  return yield* processInbox(replica, role, yield* forkElectionTimer(replica))
}, Effect.scoped)

const leader = Effect.fnUntraced(function*(replica: Replica, role: Role) {
  const { host } = replica
  const { term } = role
  const { electionMillisMin, heartbeatMillis } = host.config.timings
  yield* Effect.logInfo(`became leader of term ${term}`)
  yield* every(replica, heartbeatMillis, Event.HeartbeatDue({ term }))
  yield* every(replica, electionMillisMin, Event.QuorumCheckDue({ term }))
  const tick = yield* Alarm.make(Queue.offer(replica.inbox, NodeEvent.TickDue({ term })))
  const replicators = yield* Replicators.make(host)
  yield* replicators.follow(replica.state)
  return yield* processInbox(replica, role, { electionMoved: () => {}, armTick: tick.set, replicators })
}, Effect.scoped)

/** Runs one turn for each batch of events until the core leaves `role`. Returns the next role. */
const processInbox = Effect.fnUntraced(function*(replica: Replica, role: Role, fibers: RoleFibers) {
  while (replica.state.role._tag === role._tag && replica.state.term === role.term) {
    const events = yield* Queue.takeAll(replica.inbox)
    const { state } = replica
    const next = yield* takeTurn(replica, fibers, state, events)
    if (next.role !== state.role || replica.leaderlessSince !== null) yield* noteLeader(replica, state, next)
  }
  return roleOf(replica.state)
})

const roleOf = ({ role, term }: RaftState): Role => ({ _tag: role._tag, term })

/** Notes the leader, and since when there is none: callers wait for a leader only for a bounded time. */
const noteLeader = (replica: Replica, before: RaftState, after: RaftState): Effect.Effect<void> => {
  const leader = leaderOf(after)
  if (leader !== null) replica.leaderlessSince = null
  else replica.leaderlessSince ??= replica.host.now()
  const isNews = leader !== leaderOf(before) || before.term !== after.term
  if (isNews) replica.leaderTurnedAt = replica.host.now()
  return leader !== null && leader !== after.self && isNews
    ? Effect.annotateLogs(Effect.logInfo(`follows ${leader} in term ${after.term}`), { term: after.term })
    : Effect.void
}

/**
 * Every role except the leader's watches the election timer, in two stages: the leader is silent; it is time for an
 * election.
 */
const forkElectionTimer = Effect.fnUntraced(function*(replica: Replica) {
  const alarm: Alarm.Alarm = yield* Alarm.make(Effect.suspend(() => {
    const { arming, silentAtMillis, timeoutAtMillis } = replica.election
    const now = replica.host.now()
    const silent = now < silentAtMillis ? Effect.void : timed(replica, Event.LeaderSilent({ arming }))
    if (now >= timeoutAtMillis) return Effect.andThen(silent, timed(replica, Event.ElectionTimedOut({ arming })))
    alarm.set(timeoutAtMillis)
    return silent
  }))
  // Each heartbeat moves the first stage later, which wakes nobody. The second one may well move earlier.
  const electionMoved = () => alarm.set(Math.min(replica.election.silentAtMillis, replica.election.timeoutAtMillis))
  electionMoved()
  return { electionMoved, armTick: () => {}, replicators: null } satisfies RoleFibers as RoleFibers
})

const timed = ({ inbox }: Replica, event: Event): Effect.Effect<unknown> => Queue.offer(inbox, { _tag: "Timed", event })

const every = (replica: Replica, millis: number, event: Event) =>
  forkBeside(replica.host, Effect.sleep(millis).pipe(Effect.andThen(timed(replica, event)), Effect.forever))
