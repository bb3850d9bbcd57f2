/**
 * The labels and symbols of nodes, entries, messages and clients.
 */
import type { Entry } from "../../raft/Entry.ts"
import type { Membership } from "../../raft/Membership.ts"
import { isRemoved, type RaftState } from "../../raft/RaftState.ts"
import { commandsOf } from "../StateMachine.ts"
import type { Arrival, Client, Node } from "../World.ts"

export const roleOf = ({ isFrozen, isUp, state }: Node): string => {
  if (!isUp) return isRemoved(state) ? "removed" : "down"
  if (isFrozen) return "frozen"
  switch (state.role._tag) {
    case "Leader":
      return "leader"
    case "Candidate":
      return "candidate"
    case "PreCandidate":
      return "pre-candidate"
    case "Follower":
      return "follower"
  }
}

/** Two short lines for an entry's cell, and a description for its tooltip. */
type EntryLabel = readonly [subject: string, verb: string, description: string]

export const entryLabel = (entry: Entry, { configs }: RaftState): EntryLabel => {
  const { index, payload, term } = entry
  if (payload._tag === "Noop") return [`term ${term}`, "no-op", "the first entry of a new leader"]
  if (payload._tag === "Config") {
    return membershipLabel(configs.findLast((config) => config.index < index)?.membership, payload.membership)
  }
  const last = commandsOf(entry).at(-1)!
  const name = "session" in last ? last.session.split("-")[0]! : ""
  switch (last._tag) {
    case "Acquire":
      return [name, "acquire", `${name} requests the lock`]
    case "EndSession":
      return [name, "release", `${name} releases the lock`]
    case "RenewSession":
      return [name, "renew", `${name} renews its session`]
    default:
      return ["clock", "tick", "advances log time, so that sessions can expire"]
  }
}

/** Describes how a membership differs from the previous one. */
const membershipLabel = (before: Membership | undefined, { members }: Membership): EntryLabel => {
  if (before === undefined) return [`${members.length}`, "nodes", `the cluster has ${members.length} members`]
  const idOf = ({ nodeId }: Membership["members"][number]) => nodeId
  const old = new Map(before.members.map((member) => [idOf(member), member]))
  const removed = before.members.find((member) => !members.map(idOf).includes(idOf(member)))
  if (removed !== undefined) return [removed.nodeId, "leaves", `${removed.nodeId} is removed`]
  const added = members.find((member) => !old.has(idOf(member)))
  if (added !== undefined) return [added.nodeId, "joins", `${added.nodeId} joins as a learner`]
  const promoted = members.find((member) => member.voter && !old.get(idOf(member))!.voter)
  if (promoted !== undefined) return [promoted.nodeId, "voter", `${promoted.nodeId} is promoted to voter`]
  const changed = members.find((member) => member.storeId !== old.get(idOf(member))!.storeId) ?? members[0]!
  return [changed.nodeId, "disk", `records the identity of ${changed.nodeId}’s disk`]
}

export interface MessageStyle {
  readonly sign: string
  readonly kind: "beat" | "entry" | "ask" | "yes" | "no" | "snapshot" | "client"
  readonly text: string
}

/** How a message is drawn. */
export const styleOf = ({ message }: Arrival): MessageStyle => {
  switch (message._tag) {
    case "AppendEntries":
      return message.entries.length > 0
        ? { sign: "", kind: "entry", text: "new entry" }
        : { sign: "", kind: "beat", text: "heartbeat" }
    case "Appended":
      return { sign: "", kind: "yes", text: "acknowledgment" }
    case "AppendRejected":
      return { sign: "×", kind: "no", text: "append rejected" }
    case "RequestVote":
      return { sign: "?", kind: "ask", text: message.preVote ? "pre-vote request" : "vote request" }
    case "Vote":
      return message.granted
        ? { sign: "✓", kind: "yes", text: "vote granted" }
        : { sign: "×", kind: "no", text: "vote denied" }
    case "InstallSnapshot":
      return { sign: "S", kind: "snapshot", text: "snapshot" }
    case "TimeoutNow":
      return { sign: "!", kind: "ask", text: "leadership transfer" }
    case "Write":
      return { sign: String(message.token), kind: "client", text: `write with token ${message.token}` }
    case "Granted":
      return { sign: "✓", kind: "client", text: `lock granted with token ${message.token}` }
    case "Rejected":
      return { sign: "×", kind: "no", text: "write rejected" }
    case "Expired":
      return { sign: "×", kind: "no", text: "session expired" }
    case "Request":
      return { sign: message.op === "acquire" ? "?" : "", kind: "client", text: `${message.op} request` }
    case "NewLeader":
      return { sign: "", kind: "client", text: "leader announcement" }
    default:
      return { sign: "", kind: "client", text: message._tag.toLowerCase() }
  }
}

export const clientStatus = ({ token, wantsLock }: Client): string =>
  token > 0 ? "holds lock" : wantsLock ? "waiting" : ""

/** Six repeating colors distinguish consecutive terms. */
export const termClass = (term: number): string => `t${term % 6}`
