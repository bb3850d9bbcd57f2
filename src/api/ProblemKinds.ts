/**
 * The HTTP status and title of every RFC 9457 problem type.
 *
 * Client RPC encodes each title as a literal, and its decoder rejects a different title. The titles of problems that
 * RPC can carry are therefore part of the protocol, and must not change.
 */
import { Effect, Schema } from "effect"

/** The status and title of each problem type, keyed by the last path segment of its `type` URI. */
export const problems = {
  "lock-held": { status: 409, title: "The lock is held" },
  "wait-timeout": { status: 409, title: "The wait is over" },
  "mode-conflict": { status: 409, title: "The lock is used in another way" },
  "already-done": { status: 409, title: "The run key is already complete" },
  "deadlock": { status: 409, title: "Deadlock" },
  "node-too-old": { status: 409, title: "A node runs an older release" },
  "not-holder": { status: 409, title: "Not the holder" },
  "request-stale": { status: 409, title: "The request is out of date" },
  "change-in-progress": { status: 409, title: "The cluster is changing" },
  "change-refused": { status: 409, title: "The cluster cannot be changed so" },
  "access-refused": { status: 409, title: "Access change rejected" },
  "unauthenticated": { status: 401, title: "No valid access key" },
  "forbidden": { status: 403, title: "The key lacks a right" },
  "session-expired": { status: 404, title: "The session is gone" },
  "overloaded": { status: 429, title: "Too many requests" },
  "no-leader": { status: 503, title: "No leader" },
  "outcome-unknown": { status: 504, title: "The outcome is unknown" },
  "invalid-request": { status: 400, title: "The request is not valid" },
  "not-found": { status: 404, title: "Nothing is here" },
  "method-not-allowed": { status: 405, title: "Method not allowed" },
  "too-large": { status: 413, title: "The body is too large" },
  "unsupported-media-type": { status: 415, title: "Unsupported media type" },
  "forbidden-origin": { status: 403, title: "Cross-origin request rejected" },
  "snapshot-failed": { status: 500, title: "No snapshot" },
  "internal-error": { status: 500, title: "Internal error" }
} as const

export type Slug = keyof typeof problems

/** Returns the constant fields of a problem type: `type`, `status` and `title`. */
export const kind = <const S extends Slug>(slug: S) =>
  ({ type: `/problems/${slug}`, ...problems[slug] }) as { type: `/problems/${S}` } & (typeof problems)[S]

/** A `detail` field with a default, which the code that raises the problem may override. */
export const detail = (sentence: string) => Schema.String.pipe(Schema.withConstructorDefault(Effect.succeed(sentence)))
