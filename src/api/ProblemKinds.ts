/**
 * The HTTP status and title of every problem type.
 *
 * Client RPC encodes a title as a literal, and its decoder rejects any other. The title of a problem that RPC can carry
 * is therefore part of the protocol, and must not change.
 */
import { Effect, Schema } from "effect"

/** Keyed by the last segment of `type`. */
export const problems = {
  "lock-held": { status: 409, title: "The lock is held" },
  "wait-timeout": { status: 409, title: "The wait is over" },
  "mode-conflict": { status: 409, title: "The lock is used in another way" },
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

/** The fields that are the same for all problems of a kind. */
export const kind = <const S extends Slug>(slug: S) =>
  ({ type: `/problems/${slug}`, ...problems[slug] }) as { type: `/problems/${S}` } & (typeof problems)[S]

/** A `detail` field with a default, which the code that raises the problem may override. */
export const detail = (sentence: string) => Schema.String.pipe(Schema.withConstructorDefault(Effect.succeed(sentence)))
