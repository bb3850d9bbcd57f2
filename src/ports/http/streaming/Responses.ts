/**
 * Encodes the responses and events of the streaming API as JSON, and joins them into messages.
 */
import { Function, Redacted, Schema } from "effect"
import { Buffer } from "node:buffer"
import { LockView } from "../../../api/LockEndpoints.ts"
import { Problem } from "../../../api/rpc/StreamProtocol.ts"
import { compiled } from "../../../net/SchemaValidatedCodec.ts"
import type { Encoding, StreamResult } from "../../../server/streams/ClientStream.ts"

/** An overloaded node rejects many requests with the same error. */
const encodeProblem = Function.memoize(Schema.encodeSync(Problem))
const encodeLock = Schema.encodeSync(compiled(LockView))

export const statusOf = (result: StreamResult): number => {
  if (result instanceof Error) return result.status
  if (result._tag === "SessionOpened") return 201
  return result._tag === "SessionEnded" || result._tag === "Pong" ? 204 : 200
}

const responseOf = (id: number, result: StreamResult): object => {
  const status = statusOf(result)
  switch (result._tag) {
    case "Granted":
      return { id, status, token: result.token, expiresInMs: result.expiresInMs, holdEndsInMs: result.holdEndsInMs }
    case "Released":
      return { id, status, released: true, completed: result.completed }
    case "SessionRenewed":
      return { id, status, ttlMs: result.ttlMs, expiresInMs: result.expiresInMs, notices: result.notices }
    case "SessionOpened": {
      const { expiresInMs, session, ttlMs } = result
      return { id, status, session: Redacted.value(session), ttlMs, expiresInMs }
    }
    case "SessionEnded":
      return { id, status }
    case "Pong":
      return { id, status, queued: result.queued }
    case "Seen":
      return { id, status, ...encodeLock(result.lock) }
    case "Checked":
      return { id, status, valid: result.valid }
    case "Freed":
      return { id, status, freed: true, endsInMs: result.endsInMs, alsoEnds: result.alsoEnds }
    default:
      return { id, ...encodeProblem(result) }
  }
}

export const encodeResponse = (id: number, result: StreamResult): string => JSON.stringify(responseOf(id, result))

export const encoding: Encoding<string> = {
  response: ({ id }, result) => encodeResponse(id, result),
  notice: (session) => JSON.stringify({ event: "notice", session })
}

export const closingEvent = (problem: Problem): string =>
  JSON.stringify({ event: "closing", ...encodeProblem(problem) })

/** Some gateways reject a frame of 32 KiB. Only a message with a single item exceeds this limit. */
const joinedBytesMax = 32_000

export const joinMessages = (items: ReadonlyArray<string>, send: (message: string) => void): void => {
  if (items.length === 1) return send(`[${items[0]}]`)
  let joined = ""
  let bytes = 1
  for (const item of items) {
    // Each item is followed by a comma or by the closing bracket.
    const itemBytes = Buffer.byteLength(item) + 1
    if (joined !== "" && bytes + itemBytes > joinedBytesMax) {
      send(`[${joined}]`)
      joined = ""
      bytes = 1
    }
    joined += joined === "" ? item : `,${item}`
    bytes += itemBytes
  }
  if (joined !== "") send(`[${joined}]`)
}
