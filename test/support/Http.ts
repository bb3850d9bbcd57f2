/**
 * An HTTP client for the nodes. Each request has its own connection, so it never reuses one to a dead node.
 * Interrupting a request closes its connection.
 */
import { Data, Effect } from "effect"
import { type IncomingMessage, request as send } from "node:http"
import { request as sendEncrypted } from "node:https"
import type { ClusterKey } from "../../src/net/ClusterKeyFile.ts"

export interface Reply {
  readonly status: number
  readonly body: Readonly<Record<string, unknown>>
}

/** The request received no response. */
export class NoAnswer extends Data.TaggedError("NoAnswer")<{ readonly message: string }> {}

/** With a cluster key, the request is encrypted and authenticated as an operator's. */
export const request = (
  method: string,
  url: string,
  body?: object,
  key?: ClusterKey
): Effect.Effect<Reply, NoAnswer> =>
  Effect.callback((resume) => {
    const fail = (error: Error) => resume(Effect.fail(new NoAnswer({ message: `${method} ${url}: ${error.message}` })))
    const headers = body === undefined ? {} : { "content-type": "application/json" }
    const onResponse = (response: IncomingMessage) => {
      collect(response, (text) => resume(Effect.succeed({ status: response.statusCode ?? 0, body: parse(text) })))
      response.on("error", fail)
    }
    const options = { method, headers, agent: false as const }
    const outgoing = key === undefined
      ? send(url, options, onResponse)
      : sendEncrypted(url.replace("http:", "https:"), { ...options, ...tlsOptionsOf(key) }, onResponse)
    outgoing.on("error", fail)
    outgoing.end(body === undefined ? undefined : JSON.stringify(body))
    return Effect.sync(() => outgoing.destroy())
  })

const tlsOptionsOf = ({ certificate, pin, privateKey }: ClusterKey) => ({
  cert: certificate,
  key: privateKey,
  servername: pin.slice(0, 32),
  rejectUnauthorized: false
})

const collect = (response: IncomingMessage, done: (text: string) => void) => {
  const chunks: Array<Buffer> = []
  response.on("data", (chunk: Buffer) => chunks.push(chunk))
  response.on("end", () => done(Buffer.concat(chunks).toString()))
}

/** Metrics are text. */
const parse = (text: string): Reply["body"] => text.startsWith("{") ? JSON.parse(text) : { text }
