/**
 * A request whose `Upgrade` header the node ignores, such as the offer of HTTP/2 from Java's client. Node's parser
 * silently discards the input that follows such a request in the same call. A pipelined request would then vanish, and
 * its client would take the next response for it.
 */
import { Buffer } from "node:buffer"
import type { ServerResponse } from "node:http"
import type { CollectedRequest } from "./CollectedRequest.ts"

export const headEnd = Buffer.from("\r\n\r\n")

export class DeclinedUpgrade {
  readonly #response: ServerResponse
  /** The length of the body before the latest input, or null if that input has completed the headers. */
  #bodyBytes: number | null = null

  constructor(response: ServerResponse) {
    this.#response = response
  }

  /** Input counts as lost unless it consists of exactly the rest of the request. Chunked bodies never do. */
  afterParsing(input: Buffer): "incomplete" | "complete" | "input-lost" {
    const { bodyBytes, complete } = this.#response.req as CollectedRequest
    const before = this.#bodyBytes
    this.#bodyBytes = bodyBytes
    if (!complete) return "incomplete"
    const expected = before === null ? headLengthIn(input) + bodyBytes : bodyBytes - before
    return input.length === expected ? "complete" : "input-lost"
  }

  /** Closes the connection after this request's response, so that the client sends the later requests again. */
  closeConnection(): void {
    const response = this.#response
    const close = () => response.req.socket.destroySoon()
    if (!response.headersSent) response.setHeader("connection", "close")
    else if (response.writableFinished) close()
    else response.once("finish", close)
  }
}

/** Unknown if the input starts with a line break, which may complete a blank line that began in earlier input. */
const headLengthIn = (input: Buffer): number =>
  headEnd.includes(input[0]!) ? Number.NaN : input.indexOf(headEnd) + headEnd.length
