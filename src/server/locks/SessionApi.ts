/**
 * Renews sessions, ends sessions and releases locks by session ID, using the request and response types of the HTTP
 * API.
 */
import { Effect } from "effect"
import type { SessionId } from "../../api/FieldSchemas.ts"
import type { Release } from "../../api/LockEndpoints.ts"
import {
  isNotAllowed,
  type NodeTooOld,
  type NotAllowed,
  type NotHolder,
  type RequestStale,
  type SessionExpired
} from "../../api/Problems.ts"
import type { Problem } from "../../api/rpc/StreamProtocol.ts"
import type { Renewal } from "../../api/SessionEndpoints.ts"
import { CurrentCaller } from "../access/Caller.ts"
import type { Locks } from "./Locks.ts"
import type { OperationOf, OperationTag } from "./SessionOperations.ts"

type Service = Pick<Locks["Service"], "execute" | "sessionOf">

export const renew = (locks: Service, session: SessionId) => renewWith(locks, session, { _tag: "RenewSession" })

/**
 * Renews a session. Optionally changes its TTL, or declares that the client has finished with its locks (minimum hold).
 * The response has the effective TTL.
 */
export const renewAs = (locks: Service, { seqDone, session, ...changes }: Renewal) =>
  renewWith<SessionExpired | NodeTooOld>(locks, session, { _tag: "RenewSession", ...changes }, seqDone)

/**
 * Renews sessions concurrently, so that they share log entries. Each renewal has its own result. A permission error
 * concerns the caller and not a session, so it fails the whole request.
 */
export const renewMany = (locks: Service, sessions: ReadonlyArray<{ readonly session: SessionId }>) => {
  const resultOf = ({ session }: typeof sessions[number]) =>
    renew(locks, session).pipe(
      Effect.catch((problem) => isNotAllowed(problem) ? Effect.fail<NotAllowed>(problem) : Effect.succeed(problem))
    )
  return Effect.map(Effect.forEach(sessions, resultOf, { concurrency: "unbounded" }), (results) => ({ results }))
}

/** Ends a session. Also succeeds if the session has already ended. */
export const end = (locks: Service, session: SessionId) => Effect.asVoid(run(locks, { _tag: "EndSession" }, session))

export const release = (locks: Service, lock: string, { seqDone, session, ...release }: Release) =>
  Effect.map(
    run<"Release", NodeTooOld | NotHolder | RequestStale>(
      locks,
      { _tag: "Release", lock, ...release },
      session,
      seqDone
    ),
    ({ completed }) => ({ released: true as const, ...(completed === undefined ? undefined : { completed }) })
  )

const renewWith = <E extends Problem = SessionExpired>(
  locks: Service,
  session: SessionId,
  operation: OperationOf<"RenewSession">,
  seqDone?: number
) =>
  Effect.map(
    run<"RenewSession", E>(locks, operation, session, seqDone),
    ({ expiresInMs, notices, ttlMs }) => ({ ttlMs, expiresInMs, ...(notices === undefined ? undefined : { notices }) })
  )

const run = <Tag extends OperationTag, E extends Problem = never>(
  locks: Service,
  operation: OperationOf<Tag>,
  session: SessionId,
  seqDone?: number
) =>
  Effect.flatMap(
    CurrentCaller,
    (caller) => locks.execute<Tag, E>(operation, { seqDone, ...locks.sessionOf(session, caller) })
  )
