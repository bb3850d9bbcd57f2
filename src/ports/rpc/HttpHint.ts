/** Recognizes an HTTP request at the RPC port, and provides a response that explains the mistake. */
import { Result } from "effect"
import type { FrameFormat } from "../../net/Framing.ts"

/** Waits for the first bytes, and matches an HTTP method. Any other input yields an empty frame and is not consumed. */
export const methodFormat: FrameFormat<never> = (bytes) => {
  if (bytes.length === 0) return Result.succeed(1)
  return Result.succeed(/^[A-Z]{3,7} /.exec(String.fromCharCode(...bytes.subarray(0, 8)))?.[0].length ?? 0)
}

const body = "This is the RPC port of a Holdfast node. Send HTTP requests to its HTTP port, which is 8081 by default.\n"

/** After a 5xx status, a client tries its other nodes. A 4xx status would fail the request. */
export const response = "HTTP/1.1 505 HTTP Version Not Supported\r\ncontent-type: text/plain\r\n" +
  `content-length: ${body.length}\r\nconnection: close\r\n\r\n${body}`
