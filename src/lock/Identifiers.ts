/**
 * The names and numbers that the lock state machine uses, each with a brand of its own.
 *
 * They are checked once, where they enter the system (the API). Here they are plain strings and numbers: checking
 * each field again would double the time to decode a log entry. Session ids never get here, only their hashes.
 */
import { Schema } from "effect"
import { SchemaBinary } from "effect/encoding"

/** The name of a lock: 1 to 512 bytes of UTF-8, used as given. */
export const LockName = Schema.String.pipe(Schema.brand("lock/LockName"))
export type LockName = typeof LockName.Type

/** The base64url SHA-256 of a session id. The id itself is a credential and stays outside the log. */
export const SessionHash = Schema.String.pipe(Schema.brand("lock/SessionHash"))
export type SessionHash = typeof SessionHash.Type

/**
 * Identifies one request for ever, such as `node1/3f9a/17`: node, boot, counter. For an acquire it identifies the
 * attempt.
 */
export const RequestId = Schema.String.pipe(Schema.brand("lock/RequestId"))
export type RequestId = typeof RequestId.Type

/** The fencing token: below 2^53, and higher for each grant in the cluster. */
export const FencingToken = Schema.Number.pipe(Schema.brand("lock/FencingToken"))
export type FencingToken = typeof FencingToken.Type

/**
 * In place of a token in a release: that of the grant which this owner of the session has. The leader knows it, and
 * writes it into the log. No grant has this token, so a release that it finds no grant for ends nothing.
 */
export const ownToken = FencingToken.make(0)

/** Tells the holders of one session apart; `""` unless the client gives another. */
export const Owner = Schema.String
export type Owner = typeof Owner.Type

/** `shared` holders exclude only exclusive ones. A semaphore is an exclusive lock with more than one permit. */
export const LockMode = Schema.Literals(["exclusive", "shared"])
export type LockMode = typeof LockMode.Type

/** A length of time in whole milliseconds. */
export const Ms = Schema.Number

/**
 * In bytes a field is identified by the hash of its name (FNV-1a). If a field once had another name, its bytes keep
 * it, so that nodes of all releases understand each other.
 */
export const namedInBytes = (name: string) => {
  let hash = 0x811c_9dc5
  for (let at = 0; at < name.length; at++) hash = Math.imul(hash ^ name.charCodeAt(at), 0x0100_0193)
  return SchemaBinary.fieldId(hash >>> 0)
}

export const msNamed = (name: string): typeof Ms => Ms.pipe(namedInBytes(name))

/** How many: a whole number, 0 or more. */
export const Count = Schema.Number

/** A request's place in its session: a whole number, counted up by the client. */
export const Seq = Schema.Number
