/** Decodes the reports of the renewal thread, with the same schemas as the responses on the client's connections. */
import { Option, Predicate, Result } from "effect"
import * as BatchCodec from "../../api/rpc/BatchCodec.ts"
import type { Outcome } from "../../api/rpc/StreamProtocol.ts"
import { describeSocketError, describeStatus } from "../transport/ConnectionErrorHints.ts"
import { decodeResponse } from "../transport/streaming/Messages.ts"
import { type Report, resultsIn } from "./Protocol.ts"

/** The response to the renewal of the lease with this `id`. */
type Response = Extract<Outcome, { readonly _tag: "SessionRenewed" | "Failed" }>

const isResponse = (outcome: Outcome): outcome is Response =>
  outcome._tag === "SessionRenewed" || outcome._tag === "Failed"

/** Returns the node's responses, or the reason why there are none. */
export const decodeReport = ({ leases, reply }: Pick<Report, "leases" | "reply">): ReadonlyArray<Response> | string => {
  if ("error" in reply) return describeSocketError(Object.assign(reply.error, { code: reply.code }))
  if ("frame" in reply) {
    const outcomes = Result.getOrNull(Result.try(() => BatchCodec.outcomes.decode(reply.frame)))
    return outcomes?.filter(isResponse) ?? "does not support this release's RPC protocol"
  }
  const { body, status } = reply
  const results = resultsIn(reply, leases.length)
  // A rejection of the whole request applies to each session.
  const problem = status === 200 ? null : Result.getOrNull(Result.try((): unknown => JSON.parse(body)))
  const responses = leases.flatMap((id, at) => {
    const fields = results[at] ?? problem
    if (!Predicate.isObject(fields)) return []
    const item = status === 200 ? { status, ...fields, id } : { ...fields, status, id }
    return Option.toArray(decodeResponse("RenewSession", id, item)).filter(isResponse)
  })
  return responses.length > 0 ? responses : describeStatus(status)
}
