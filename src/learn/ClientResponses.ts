/**
 * A node's responses to its clients, sent once their requests have been applied.
 */
import type { LockEvent } from "../lock/LockEvent.ts"
import type { LockReply } from "../lock/LockReply.ts"
import { isLeading } from "../raft/RaftState.ts"
import { send } from "./Network.ts"
import type { ApplyResult } from "./StateMachine.ts"
import { changeNode, type ClientMessage, type Draft, logEvent, nodeOf } from "./World.ts"

export const respond = (
  draft: Draft,
  id: string,
  { applied, events, settled }: ApplyResult
): void => {
  const { pendingRequests, state } = nodeOf(draft, id)!
  if (isLeading(state)) { for (const event of events) logEvent(draft, "lock", describeEvent(event)) }
  const waiting = new Map(pendingRequests)
  for (const { reply, request } of settled) {
    const client = pendingRequests.get(request)
    const message = messageOf(reply)
    waiting.delete(request)
    if (client !== undefined && message !== null) send(draft, { from: id, to: client, message })
  }
  changeNode(draft, id, { pendingRequests: waiting })
  // An applied request without a reply is waiting in the lock's queue.
  for (const request of applied) {
    const client = waiting.get(request)
    if (client !== undefined) send(draft, { from: id, to: client, message: { _tag: "Queued" } })
  }
}

const messageOf = (reply: LockReply): ClientMessage | null => {
  switch (reply._tag) {
    case "Granted":
      return { _tag: "Granted", token: reply.token }
    case "SessionRenewed":
      return { _tag: "Renewed" }
    case "SessionExpired":
      return { _tag: "Expired" }
    case "SessionEnded":
      return { _tag: "Released" }
    default:
      return null
  }
}

const describeEvent = ({ kind, label, queueLength, reason, token }: LockEvent): string => {
  switch (kind) {
    case "granted":
      return `${label} acquires the lock with token ${token}`
    case "released":
      return `${label} releases the lock`
    case "expired":
      return `${label}’s session expires: ${reason === "max-hold" ? "maximum hold time exceeded" : "not renewed"}`
    case "queued":
      return `${label} joins the queue at position ${queueLength}`
    case "left":
      return `${label} leaves the queue`
    case "notice":
      return `${label} is asked to release the lock`
    case "changed":
      return `${label} changes the lock’s value`
  }
}
