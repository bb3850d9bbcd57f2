/**
 * Branded types for the names and numbers in the lock state machine.
 *
 * The values are validated once, at the API boundary. In this layer they are plain strings and numbers, because
 * validating each field again would double the time to decode a log entry. This layer sees only the hashes of session
 * IDs.
 */
import { Schema } from "effect"
import { withWireName } from "../data/WireName.ts"

/** The name of a lock: 1 to 512 bytes of UTF-8, used as given. */
export const LockName = Schema.String.pipe(Schema.brand("lock/LockName"))
export type LockName = typeof LockName.Type

/** The base64url SHA-256 of a session ID. The ID itself is a credential and is never written to the log. */
export const SessionHash = Schema.String.pipe(Schema.brand("lock/SessionHash"))
export type SessionHash = typeof SessionHash.Type

/**
 * A request ID that is never reused, such as `node1/3f9a/17` (node, boot ID, counter). For an acquire, it identifies
 * one attempt.
 */
export const RequestId = Schema.String.pipe(Schema.brand("lock/RequestId"))
export type RequestId = typeof RequestId.Type

/** The fencing token: below 2^53, and increasing with each grant in the cluster. */
export const FencingToken = Schema.Number.pipe(Schema.brand("lock/FencingToken"))
export type FencingToken = typeof FencingToken.Type

/**
 * A placeholder fencing token in a release. It means "whichever grant this session and owner currently hold". The
 * leader substitutes the real token before logging the command. If the placeholder remains, it matches no grant and the
 * release has no effect.
 */
export const ownToken = FencingToken.make(0)

/** The owner ID, which distinguishes holders within one session. Defaults to `""`. */
export const Owner = Schema.String
export type Owner = typeof Owner.Type

/**
 * The mode of a lock. `shared` holders exclude only exclusive holders. A semaphore is an exclusive lock with more than
 * one permit.
 */
export const LockMode = Schema.Literals(["exclusive", "shared"])
export type LockMode = typeof LockMode.Type

/** A duration in whole milliseconds. */
export const Ms = Schema.Number

export const msWithWireName = (name: string): typeof Ms => Ms.pipe(withWireName(name))

/** A non-negative integer. */
export const Count = Schema.Number

/** A request's sequence number within its session, incremented by the client. */
export const Seq = Schema.Number
