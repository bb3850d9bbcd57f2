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
  nodeOf,
  schedule,
  type Storage,
  tell,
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
  wantsSince: 0,
  askedAt: 0,
  isAnswered: true,
  silentSince: 0,
  backlog: []
})

export const acquire = (draft: Draft, name: string): void => {
  const { sessions, wantsLock } = clientOf(draft, name)!
  if (wantsLock) return
  const { now } = draft
  changeClient(draft, name, { wantsLock: true, sessions: sessions + 1, wantsSince: now, isAnswered: true })
  ask(draft, name, "acquire")
}

export const release = (draft: Draft, name: string): void => {
  if (!clientOf(draft, name)!.wantsLock) return
  ask(draft, name, "release")
  changeClient(draft, name, { wantsLock: false, token: 0 })
}

export const write = (draft: Draft, name: string): void => {
  const { token } = clientOf(draft, name)!
  if (token > 0) send(draft, { from: name, to: storageName, message: { _tag: "Write", token } })
}

/** If its node is down, the connection is closed: the client sends nothing until a new leader announces itself. */
const ask = (draft: Draft, name: string, op: "acquire" | "renew" | "release"): void => {
  const { contact, isAnswered, sessions, silentSince, token } = clientOf(draft, name)!
  const { now } = draft
  changeClient(draft, name, { askedAt: now, isAnswered: false, silentSince: isAnswered ? now : silentSince })
  schedule(draft, now + timings.patience, { _tag: "Look", to: name, askedAt: now })
  if (contact === null || nodeOf(draft, contact)?.isUp !== true) return changeClient(draft, name, { contact: null })
  send(draft, { from: name, to: contact, message: { _tag: "Ask", op, session: `${name}-${sessions}`, token } })
}

/** Renews the session when it is due, or retries a request that got no response. */
export const look = (draft: Draft, name: string, askedAt: number): void => {
  const client = clientOf(draft, name)!
  if (!client.wantsLock || client.askedAt !== askedAt) return
  const left = askedAt + timings.renewal - draft.now
  // Times are rounded, so a shorter delay would schedule the same instant again.
  if (client.isAnswered && left >= 0.1) return schedule(draft, draft.now + left, { _tag: "Look", to: name, askedAt })
  ask(draft, name, client.isAnswered || client.token > 0 ? "renew" : "acquire")
}

/** Announces a new leader to all clients, longest-waiting first. */
export const announce = (draft: Draft, id: string, term: number): void => {
  for (const { name } of draft.clients.toSorted((one, other) => one.wantsSince - other.wantsSince)) {
    send(draft, { from: id, to: name, message: { _tag: "Leads", term } })
  }
}

/** Directs future requests to this node, and resends the current one. */
const turnTo = (draft: Draft, { name, token, wantsLock }: Client, contact: string | null): void => {
  changeClient(draft, name, { contact })
  if (contact !== null && wantsLock) ask(draft, name, token > 0 ? "renew" : "acquire")
}

export const hear = (draft: Draft, { from, to: name }: Arrival, message: ClientMessage): void => {
  const client = clientOf(draft, name)!
  const { contact, contactTerm, token, wantsLock } = client
  switch (message._tag) {
    case "Leads":
      if (message.term <= contactTerm) return
      changeClient(draft, name, { contactTerm: message.term })
      return turnTo(draft, client, from)
    case "Redirect":
      return from === contact ? turnTo(draft, client, message.to) : undefined
    case "Granted":
      changeClient(draft, name, { isAnswered: true, token: wantsLock ? message.token : 0 })
      if (wantsLock && token !== message.token) write(draft, name)
      return
    case "Queued":
    case "Renewed":
      return changeClient(draft, name, { isAnswered: true })
    case "Lost":
      if (token > 0) tell(draft, "lock", `${name} learns that its session has expired`)
      return changeClient(draft, name, { isAnswered: true, token: 0, wantsLock: false })
    case "Refused":
      return changeClient(draft, name, message.token === token ? { token: 0, wantsLock: false } : {})
    default:
  }
}

/** Fencing only needs to store one number and compare against it. */
const fence = ({ highest, writes }: Storage, at: number, by: string, token: number): Storage => {
  const isRefused = token < highest
  return { highest: Math.max(highest, token), writes: [...writes, { at, by, token, isRefused }].slice(-6) }
}

export const store = (draft: Draft, { from, message }: Arrival): void => {
  if (message._tag !== "Write") return
  const { token } = message
  draft.storage = fence(draft.storage, draft.now, from, token)
  const isRefused = draft.storage.writes.at(-1)!.isRefused
  const outcome = isRefused
    ? `rejects ${from}’s write: token ${token} is lower than ${draft.storage.highest}`
    : `accepts ${from}’s write with token ${token}`
  tell(draft, "lock", `the storage ${outcome}`)
  send(draft, { from: storageName, to: from, message: { _tag: isRefused ? "Refused" : "Written", token } })
}
