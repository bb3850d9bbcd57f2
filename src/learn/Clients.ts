/**
 * Three clients that contend for one lock, and the storage that it protects. A client renews its session while it
 * holds or awaits the lock, and sends its fencing token with each write. The storage rejects a token lower than the
 * highest one it has seen.
 *
 * Each new leader announces itself to the clients, so the queue order matches the order of their requests.
 */
import { send } from "./Network.ts"
import {
  type Arrival,
  changeClient,
  type Client,
  type ClientMessage,
  clientOf,
  type Draft,
  logEvent,
  nodeOf,
  schedule,
  type Storage,
  timings
} from "./World.ts"

export const storageName = "storage"

export const makeClient = (name: string): Client => ({
  name,
  wantsLock: false,
  token: 0,
  sessions: 0,
  isFrozen: false,
  contact: null,
  contactTerm: 0,
  waitingSince: 0,
  requestedAt: 0,
  hasResponse: true,
  unansweredSince: 0,
  backlog: []
})

export const acquire = (draft: Draft, name: string): void => {
  const { sessions, wantsLock } = clientOf(draft, name)!
  if (wantsLock) return
  const { now } = draft
  changeClient(draft, name, { wantsLock: true, sessions: sessions + 1, waitingSince: now, hasResponse: true })
  sendRequest(draft, name, "acquire")
}

export const release = (draft: Draft, name: string): void => {
  if (!clientOf(draft, name)!.wantsLock) return
  sendRequest(draft, name, "release")
  changeClient(draft, name, { wantsLock: false, token: 0 })
}

export const write = (draft: Draft, name: string): void => {
  const { token } = clientOf(draft, name)!
  if (token > 0) send(draft, { from: name, to: storageName, message: { _tag: "Write", token } })
}

/** Sends a request to the client's node. If that node is down, the client waits for a new leader's announcement. */
const sendRequest = (draft: Draft, name: string, op: "acquire" | "renew" | "release"): void => {
  const { contact, hasResponse, sessions, unansweredSince, token } = clientOf(draft, name)!
  const { now } = draft
  changeClient(draft, name, {
    requestedAt: now,
    hasResponse: false,
    unansweredSince: hasResponse ? now : unansweredSince
  })
  schedule(draft, now + timings.requestTimeout, { _tag: "RequestCheck", to: name, requestedAt: now })
  if (contact === null || nodeOf(draft, contact)?.isUp !== true) return changeClient(draft, name, { contact: null })
  send(draft, { from: name, to: contact, message: { _tag: "Request", op, session: `${name}-${sessions}`, token } })
}

/** Renews the session when it is due, or retries a request that got no response. */
export const checkRequest = (draft: Draft, name: string, requestedAt: number): void => {
  const client = clientOf(draft, name)!
  if (!client.wantsLock || client.requestedAt !== requestedAt) return
  const left = requestedAt + timings.renewal - draft.now
  // Times are rounded, so a shorter delay would schedule the same instant again.
  if (client.hasResponse && left >= 0.1) {
    return schedule(draft, draft.now + left, { _tag: "RequestCheck", to: name, requestedAt })
  }
  sendRequest(draft, name, client.hasResponse || client.token > 0 ? "renew" : "acquire")
}

/** Announces a new leader to all clients, longest-waiting first. */
export const announce = (draft: Draft, id: string, term: number): void => {
  for (const { name } of draft.clients.toSorted((one, other) => one.waitingSince - other.waitingSince)) {
    send(draft, { from: id, to: name, message: { _tag: "NewLeader", term } })
  }
}

/** Directs future requests to this node, and resends the current one. */
const switchLeader = (draft: Draft, { name, token, wantsLock }: Client, contact: string | null): void => {
  changeClient(draft, name, { contact })
  if (contact !== null && wantsLock) sendRequest(draft, name, token > 0 ? "renew" : "acquire")
}

export const onMessage = (draft: Draft, { from, to: name }: Arrival, message: ClientMessage): void => {
  const client = clientOf(draft, name)!
  const { contact, contactTerm, token, wantsLock } = client
  switch (message._tag) {
    case "NewLeader":
      if (message.term <= contactTerm) return
      changeClient(draft, name, { contactTerm: message.term })
      return switchLeader(draft, client, from)
    case "Redirect":
      return from === contact ? switchLeader(draft, client, message.to) : undefined
    case "Granted":
      changeClient(draft, name, { hasResponse: true, token: wantsLock ? message.token : 0 })
      if (wantsLock && token !== message.token) write(draft, name)
      return
    case "Queued":
    case "Renewed":
      return changeClient(draft, name, { hasResponse: true })
    case "Expired":
      // A waiter has lost only its queue position, for example during an outage, so it requests the lock again.
      if (wantsLock && token === 0) return sendRequest(draft, name, "acquire")
      if (token > 0) logEvent(draft, "lock", `${name} learns that its session has expired`)
      return changeClient(draft, name, { hasResponse: true, token: 0, wantsLock: false })
    case "Rejected":
      return changeClient(draft, name, message.token === token ? { token: 0, wantsLock: false } : {})
    default:
  }
}

/** Applies the fencing check to a write: the storage keeps the highest token seen and rejects lower tokens. */
const fence = ({ highest, writes }: Storage, at: number, by: string, token: number): Storage => {
  const isRejected = token < highest
  return { highest: Math.max(highest, token), writes: [...writes, { at, by, token, isRejected }].slice(-6) }
}

export const store = (draft: Draft, { from, message }: Arrival): void => {
  if (message._tag !== "Write") return
  const { token } = message
  draft.storage = fence(draft.storage, draft.now, from, token)
  const isRejected = draft.storage.writes.at(-1)!.isRejected
  const outcome = isRejected
    ? `rejects ${from}’s write: token ${token} is lower than ${draft.storage.highest}`
    : `accepts ${from}’s write with token ${token}`
  logEvent(draft, "lock", `the storage ${outcome}`)
  send(draft, { from: storageName, to: from, message: { _tag: isRejected ? "Rejected" : "Written", token } })
}
