/**
 * Translates responses into history operations. A retried request produces several: an earlier attempt of an acquire
 * may have been granted and then withdrawn when its client disconnected.
 */
import type { Operation } from "../../../spec/history/Operation.ts"
import type { Reply } from "../../../support/Http.ts"
import type { Session } from "./HttpClient.ts"
import type { Recorder } from "./Recorder.ts"

/** A lock that a client was granted. */
export interface Grant {
  readonly name: string
  readonly owner: string
  readonly token: number
}

/** The final response to a request, and the send time of each attempt. */
export interface Exchange {
  readonly reply: Reply
  readonly attempts: ReadonlyArray<number>
  readonly end: number
  readonly isCertain: boolean
}

export type LockRequest =
  | { readonly op: "open" }
  | { readonly op: "renew"; readonly held: Grant | undefined }
  | { readonly op: "acquire"; readonly name: string; readonly owner: string; readonly waitMs: number }
  | { readonly op: "release"; readonly held: Grant }
  | { readonly op: "get"; readonly name: string }

/** Records the outcome. Returns the grant of a successful acquire, or the grant that a read returned. */
export const recordResponse = (
  recorder: Recorder,
  session: Session,
  request: LockRequest,
  exchange: Exchange
): Grant | undefined => {
  const { isCertain, reply } = exchange
  const problem = problemOf(reply)
  if (!isCertain) {
    recorder.fault("unanswered request", `${describeRequest(session, request)}: the last status was ${reply.status}`)
  } else if (problem !== undefined && !expected[request.op].includes(problem)) {
    recorder.fault(
      "unexpected answer",
      `${describeRequest(session, request)}: ${reply.status} ${JSON.stringify(reply.body)}`
    )
  }
  if (problem === "session-expired") noteLost(recorder, session, exchange)
  // After an unknown outcome, the client cannot know what its session holds, so it opens a new one.
  if (!isCertain || problem === "session-expired") session.isLost = true
  switch (request.op) {
    case "open":
      return undefined
    case "renew":
      return renewed(recorder, session, request.held, exchange)
    case "acquire":
      return acquired(recorder, session, request, exchange)
    case "release":
      return released(recorder, session, request.held, exchange)
    case "get":
      return recordRead(recorder, session, request.name, exchange)
  }
}

const expected: Readonly<Record<LockRequest["op"], ReadonlyArray<string>>> = {
  open: [],
  renew: ["session-expired"],
  acquire: ["lock-held", "wait-timeout", "session-expired"],
  release: ["not-holder"],
  get: []
}

/** Returns the problem type of an error response, or undefined on success. */
const problemOf = ({ body, status }: Reply): string | undefined =>
  status >= 200 && status < 300 ? undefined : String(body["type"]).replace("/problems/", "")

const describeRequest = ({ client }: Session, request: LockRequest): string => `${request.op} by ${client}`

/** Records a lost session. Expiry within the TTL of a successful renewal is a violation. */
const noteLost = (recorder: Recorder, session: Session, { end }: Exchange): void => {
  const early = (session.livesUntil - end) / 1e6
  if (early > 0) recorder.fault("lost session", `${session.client}'s session ended ${early.toFixed(1)} ms early`)
}

const renewed = (
  recorder: Recorder,
  session: Session,
  held: Grant | undefined,
  { attempts, end, isCertain, reply }: Exchange
) => {
  const start = attempts.at(-1)!
  const isDone = isCertain && problemOf(reply) === undefined
  if (isDone) session.livesUntil = Math.max(session.livesUntil, start + session.ttlMillis * 1e6)
  if (held === undefined) return undefined
  const line = { client: session.client, op: "renew", ...held, start, end } as const
  if (!isCertain) recorder.note({ ...line, result: "unknown" })
  else recorder.note(isDone ? { ...line, result: "ok", leaseMs: session.ttlMillis } : { ...line, result: "not_holder" })
  return undefined
}

const acquired = (
  recorder: Recorder,
  { client }: Session,
  { name, owner, waitMs }: LockRequest & { readonly op: "acquire" },
  { attempts, end, isCertain, reply }: Exchange
): Grant | undefined => {
  const line = { client, op: "acquire", name, owner, end } as const
  const last = attempts.at(-1)!
  for (const start of attempts.slice(0, -1)) recorder.note({ ...line, token: null, result: "unknown", start })
  const problem = problemOf(reply)
  if (isCertain && problem === undefined) {
    const token = Number(reply.body["token"])
    const leaseMs = Number(reply.body["expiresInMs"])
    // The grant may belong to an earlier attempt whose response was lost.
    recorder.note({ ...line, token, result: "ok", start: attempts[0]!, leaseMs })
    return { name, owner, token }
  }
  const isHeld = problem === "lock-held" || problem === "wait-timeout"
  const result = isCertain ? (isHeld ? "held" : "fail") : "unknown"
  // For a retried request, the start of the wait is unknown.
  recorder.note({ ...line, token: null, result, start: last, ...(attempts.length === 1 && isHeld && { waitMs }) })
  return undefined
}

/** Records a release. On a retry, "not holder" may mean that the first attempt succeeded and the session then ended. */
const released = (
  recorder: Recorder,
  { client }: Session,
  held: Grant,
  { attempts, end, isCertain, reply }: Exchange
) => {
  const isDone = isCertain && problemOf(reply) === undefined
  const result: Operation["result"] = isDone ? "ok" : isCertain && attempts.length === 1 ? "not_holder" : "unknown"
  recorder.note({ client, op: "release", ...held, result, start: attempts[0]!, end })
  return undefined
}

const recordRead = (
  recorder: Recorder,
  { client }: Session,
  name: string,
  { attempts, end, isCertain, reply }: Exchange
): Grant | undefined => {
  const line = { client, op: "get", name, start: attempts.at(-1)!, end } as const
  if (!isCertain || problemOf(reply) !== undefined) {
    recorder.note({ ...line, owner: "", token: null, result: "unknown" })
    return undefined
  }
  const holders = reply.body["holders"]
  if (Array.isArray(holders) && holders.length > 1) recorder.fault("unexpected answer", `two holders of ${name}`)
  const holder = holderOf(Array.isArray(holders) ? holders[0] : undefined)
  recorder.note({ ...line, owner: "", token: null, ...holder, result: "ok" })
  return holder === undefined ? undefined : { name, ...holder }
}

const holderOf = (holder: unknown): Omit<Grant, "name"> | undefined => {
  if (typeof holder !== "object" || holder === null) return undefined
  const { owner, token, value }: { readonly owner?: unknown; readonly token?: unknown; readonly value?: unknown } =
    holder
  // Redis clients have no owner ID, so the unique value of each grant identifies the holder.
  return { owner: String(owner === "" ? value : owner), token: Number(token) }
}
