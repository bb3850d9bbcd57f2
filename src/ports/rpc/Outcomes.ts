/**
 * Converts the results of a client stream to the outcomes of each version of the RPC stream protocol.
 */
import { InvalidRequest, isNotAllowed, SessionExpired } from "../../api/Problems.ts"
import type { Outcome, Problem } from "../../api/rpc/StreamProtocol.ts"
import type { StreamVersion } from "../../api/rpc/Wire.ts"
import type { Mutable } from "../../data/EmbeddedSchemaCodec.ts"
import type { Granted } from "../../lock/LockReply.ts"
import type { Encoding, StreamOperation, StreamResult } from "../../server/streams/ClientStream.ts"

export const outcomeOf = (operation: StreamOperation, result: StreamResult): Outcome => {
  const { id } = operation
  switch (result._tag) {
    case "Granted":
      return grantedOf(id, result)
    case "SessionRenewed":
      return renewedOf(operation, result)
    case "Released":
    case "SessionEnded":
      return { _tag: result._tag, id }
    case "SessionOpened":
      return { _tag: "SessionOpened", id, session: result.session }
    case "Pong":
    case "Seen":
    case "Checked":
    case "Freed":
      return { ...result, id }
    default:
      return failed(id, result)
  }
}

export const encodings: Readonly<Record<StreamVersion, Encoding<Outcome>>> = {
  1: { response: (operation, result) => inVersion1(outcomeOf(operation, result)), notice: () => null },
  2: { response: outcomeOf, notice: () => ({ _tag: "RenewNow" }) }
}

const failed = (id: number, problem: Problem): Outcome => ({ _tag: "Failed", id, problem })

type Renewed<A> = Extract<A, { readonly _tag: "SessionRenewed" }>

/** Builds the outcome of a renewal. The effective TTL is included only if the request specified a TTL. */
const renewedOf = (operation: StreamOperation, { notices, ttlMs }: Renewed<StreamResult>): Outcome => {
  const renewed: Mutable<Renewed<Outcome>> = { _tag: "SessionRenewed", id: operation.id }
  if (notices !== undefined) renewed.notices = notices
  if (operation._tag === "RenewSession" && operation.ttlMs !== undefined) renewed.ttlMs = ttlMs
  return renewed
}

const grantedOf = (id: number, { expiresInMs, holdEndsInMs, token }: Granted): Outcome =>
  holdEndsInMs === undefined
    ? { _tag: "Granted", id, token, expiresInMs }
    : { _tag: "Granted", id, token, expiresInMs, holdEndsInMs }

/**
 * Translates an outcome for a version 1 client. Such a client assumes that a renewal extends all its locks, so a
 * renewal with a revocation notice is reported as an expired session.
 */
const inVersion1 = (outcome: Outcome): Outcome => {
  // Version 1 has no authentication or permission errors.
  if (outcome._tag === "Failed" && isNotAllowed(outcome.problem)) {
    return failed(outcome.id, new InvalidRequest({ field: "key", detail: outcome.problem.detail }))
  }
  return outcome._tag === "SessionRenewed" && outcome.notices !== undefined
    ? failed(outcome.id, new SessionExpired({}))
    : outcome
}
