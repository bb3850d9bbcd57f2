/** Decodes the reports of the renewal thread, with the same schemas as the responses on the client's connections. */
import { Option, Predicate, Result } from "effect"
import * as BatchCodec from "../../api/rpc/BatchCodec.ts"
import type { Outcome } from "../../api/rpc/StreamProtocol.ts"
import { describeSocketError, describeStatus } from "../transport/ConnectionErrorHints.ts"
import { decodeResponse } from "../transport/streaming/Messages.ts"
import type { Reply } from "./Protocol.ts"

/** The ID of the only operation on each of the thread's connections. */
export const operationId = 1

type Response = Extract<Outcome, { readonly _tag: "SessionRenewed" | "Failed" }>

const isResponse = (outcome: Outcome): outcome is Response =>
  outcome._tag === "SessionRenewed" || outcome._tag === "Failed"

/** Returns the node's response, or the reason why there is none. */
export const decodeReply = (reply: Reply): Response | string => {
  if ("error" in reply) return describeSocketError(Object.assign(reply.error, { code: reply.code }))
  if ("frame" in reply) {
    const outcomes = Result.getOrNull(Result.try(() => BatchCodec.outcomes.decode(reply.frame)))
    return outcomes?.find(isResponse) ?? "does not support this release's RPC protocol"
  }
  const { body, status } = reply
  return Result.getSuccess(Result.try((): unknown => JSON.parse(body))).pipe(
    Option.filter(Predicate.isObject),
    Option.flatMap((fields) => decodeResponse("RenewSession", operationId, { ...fields, id: operationId, status })),
    Option.filter(isResponse),
    Option.getOrElse(() => describeStatus(status))
  )
}
