/**
 * Handles client requests. The leader proposes each request as an entry, and responds once it is committed and
 * applied. Any other node redirects the client to the leader.
 */
import { plain } from "../lock/AcquireParams.ts"
import { LockName, RequestId, SessionHash } from "../lock/Identifiers.ts"
import type { LockCommand } from "../lock/LockCommand.ts"
import * as LeaderClock from "../node/time/LeaderClock.ts"
import { logIndex } from "../raft/Entry.ts"
import { Event } from "../raft/Event.ts"
import * as RaftLog from "../raft/RaftLog.ts"
import { isLeading, leaderOf, type RaftState } from "../raft/RaftState.ts"
import { send } from "./Network.ts"
import { step } from "./Nodes.ts"
import { commandsOf, encode, read } from "./StateMachine.ts"
import { changeNode, type ClientMessage, type Draft, lockName, nodeOf, timings } from "./World.ts"

type ClientRequest = Extract<ClientMessage, { _tag: "Request" }>

export const handleRequest = (draft: Draft, id: string, client: string, message: ClientRequest): void => {
  const { pendingRequests, clock, machine, state } = nodeOf(draft, id)!
  if (!isLeading(state)) {
    return send(draft, { from: id, to: client, message: { _tag: "Redirect", to: leaderOf(state) } })
  }
  draft.sequence += 1
  // A session acquires the lock only once, so a retry has the same request ID and keeps its queue position.
  const request = RequestId.make(message.op === "acquire" ? message.session : `${message.session}/${draft.sequence}`)
  if (pendingRequests.has(request)) return
  changeNode(draft, id, { pendingRequests: new Map(pendingRequests).set(request, client) })
  // A previous leader may already have committed the request.
  const claim = message.op === "acquire" ? read(machine).claim(LockName.make(lockName), hashOf(message), "") : null
  if (claim !== null) return send(draft, { from: id, to: client, message: messageOf(claim.token) })
  if (isUncommitted(state, request)) return
  const bytes = encode(commandsFor(message, client, request))
  step(draft, id, Event.Proposed({ bytes, time: LeaderClock.stamp(clock) }))
}

const messageOf = (token: number | null): ClientMessage =>
  token === null ? { _tag: "Queued" } : { _tag: "Granted", token }

const hashOf = ({ session }: ClientRequest): SessionHash => SessionHash.make(session)

/** Whether the log contains this request in an uncommitted entry. */
const isUncommitted = ({ commitIndex, log }: RaftState, request: RequestId): boolean =>
  RaftLog.slice(log, logIndex(commitIndex + 1), log.lastIndex).some((entry) =>
    commandsOf(entry).some((command) => "request" in command && command.request === request)
  )

const commandsFor = (message: ClientRequest, client: string, request: RequestId): ReadonlyArray<LockCommand> => {
  const session = hashOf(message)
  const sessionRequest = RequestId.make(`${request}/session`)
  switch (message.op) {
    case "acquire":
      return [
        { _tag: "OpenSession", request: sessionRequest, session, ttlMs: timings.sessionTtl, label: client },
        { _tag: "RenewSession", request: sessionRequest, session },
        {
          _tag: "Acquire",
          request,
          session,
          lock: LockName.make(lockName),
          owner: "",
          params: plain,
          waitMs: 1_000_000
        }
      ]
    case "renew":
      return [{ _tag: "RenewSession", request, session }]
    case "release":
      return [{ _tag: "EndSession", request, session }]
  }
}

/** Advances log time, so that leases expire even when there are no requests. */
export const proposeTick = (draft: Draft, id: string): void => {
  const { clock, machine, state } = nodeOf(draft, id)!
  const { micros } = LeaderClock.advance(clock, draft.now, timings.electionMin)
  const time = Math.floor(micros / 1000)
  if (!isLeading(state) || machine.deadline === null || machine.deadline >= time) return
  if (RaftLog.lastTime(state.log) > machine.deadline) return
  step(draft, id, Event.ClockMoved({ bytes: encode([{ _tag: "Tick" }]), time }))
}
