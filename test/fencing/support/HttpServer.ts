/**
 * A node:http server on an ephemeral port, and requests that carry a token to it.
 */
import { Effect, type Scope } from "effect"
import { createServer, type RequestListener } from "node:http"
import * as Listener from "../../support/Listener.ts"

export interface Reply {
  readonly status: number
  readonly type: string | null
  readonly body: unknown
}

/** Interruption closes the connection. */
export type Send = (method: string, path: string, token?: string) => Effect.Effect<Reply>

export const headersOf = (token: string | undefined): Record<string, string> =>
  token === undefined ? {} : { "lock-token": token }

export const replyOf = async (response: Response): Promise<Reply> => {
  const text = await response.text()
  const type = response.headers.get("content-type")
  return { status: response.status, type, body: text.startsWith("{") ? JSON.parse(text) : text }
}

export const listen = (listener: RequestListener): Effect.Effect<Send, never, Scope.Scope> =>
  Effect.map(
    Listener.listen(createServer(listener)),
    ({ port }) => (method, path, token) =>
      Effect.promise(async (signal) =>
        replyOf(await fetch(`http://127.0.0.1:${port}${path}`, { method, headers: headersOf(token), signal }))
      )
  )
