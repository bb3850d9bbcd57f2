/**
 * Converts the results of a client stream to the outcomes of the RPC stream protocol.
 */
import type { Outcome } from "../../api/rpc/StreamProtocol.ts"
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
      return result.completed === undefined
        ? { _tag: "Released", id }
        : { _tag: "Released", id, completed: result.completed }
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
      return { _tag: "Failed", id, problem: result }
  }
}

export const encoding: Encoding<Outcome> = { response: outcomeOf, notice: () => ({ _tag: "RenewNow" }) }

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
