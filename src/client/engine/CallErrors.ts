/**
 * Turns the refusal of an acquire into the error that its caller gets.
 */
import { forLock } from "../../access/Proposing.ts"
import { Forbidden } from "../../api/LaterProblems.ts"
import {
  Deadlock,
  InvalidRequest,
  LockHeld,
  ModeConflict,
  OutcomeUnknown,
  Overloaded,
  WaitTimeout
} from "../../api/Problems.ts"
import type { Problem } from "../../api/rpc/Conversation.ts"
import { type AcquireError, Unavailable } from "../ClientErrors.ts"
import { deadlockMessage, heldMessage, modeConflictMessage } from "../LockMessages.ts"
import type { AcquireRequest } from "./AcquireRequest.ts"

/** The node's refusal, in the terms of the client's options. */
export const errorOf = (
  { atLeastMillis = 0, name: lock, ttlMillis = 0, params }:
    & Partial<AcquireRequest>
    & Pick<AcquireRequest, "name" | "params">,
  refusal: Problem | Unavailable
): AcquireError => {
  switch (refusal._tag) {
    case "LockHeld":
      return new LockHeld({ ...refusal, detail: heldMessage(lock, refusal) })
    case "ModeConflict":
      return new ModeConflict({ ...refusal, detail: modeConflictMessage(lock, refusal, params) })
    case "Deadlock":
      return new Deadlock({ circle: refusal.circle, detail: deadlockMessage(lock, refusal.circle) })
    case "WaitTimeout":
      if (refusal.circle !== undefined) {
        return new WaitTimeout({ circle: refusal.circle, detail: deadlockMessage(lock, refusal.circle) })
      }
      return new WaitTimeout({
        detail: `${JSON.stringify(lock)} was not granted within \`wait\`, and this acquire has left the queue`
      })
    case "NotHolder":
    case "RequestStale":
      return new OutcomeUnknown({})
    case "InvalidRequest": {
      const { detail, field } = refusal
      // The session is asked to last for the longer of the two.
      const option = field === "ttlMs" && atLeastMillis > ttlMillis ? "atLeast" : field.replace(/Ms$/, "")
      return new InvalidRequest({ field: option, detail: detail.replace(`\`${field}\``, `\`${option}\``) })
    }
    case "Forbidden":
      return new Forbidden({ detail: forLock(refusal.detail, lock) })
    default:
      return refusal
  }
}

export const full = () =>
  new Overloaded({ detail: "This client has reached a node's limit of unanswered requests. Nothing was sent." })

export const closed = () => new Unavailable({ message: "the client has been closed" })

const whereOf = (tried: ReadonlyMap<string, string>): string =>
  tried.size === 0 ? "" : ` at ${[...tried].map(([address, why]) => `${address} (${why})`).join(", ")}`

/** A line for the log, because the program would otherwise wait without a sign. */
export const silenceWords = (tried: ReadonlyMap<string, string>): string =>
  `no node of the lock service answers${whereOf(tried)}; this client keeps trying`

/** A line for the log, because others may do the same work once more. */
export const notKeptWords = (lock: string): string =>
  `the work under ${JSON.stringify(lock)} is done, but the cluster has not agreed to keep the lock: it may soon be free`

/** The error for a lock after all these nodes were tried, with the reason of each. */
export const unavailable = (lock: string, tried: ReadonlyMap<string, string>) => {
  const where = whereOf(tried)
  return new Unavailable({
    message: `${JSON.stringify(lock)}: no node has answered in time${where}; nothing is held, and whatever was asked ` +
      "is withdrawn"
  })
}
