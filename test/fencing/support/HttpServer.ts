/**
 * A node:http server on an ephemeral port, and requests that carry a token to it.
 */
import { Effect, type Scope } from "effect"
import { createServer, type RequestListener, type Server } from "node:http"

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
    Effect.acquireRelease(
      Effect.callback<Server>((resume) => {
        const server = createServer(listener)
        server.listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
      }),
      (server) =>
        Effect.sync(() => {
          server.closeAllConnections()
          server.close()
        })
    ),
    (server) => {
      const address = server.address()
      if (address === null || typeof address === "string") throw new Error("no port")
      const origin = `http://127.0.0.1:${address.port}`
      return (method, path, token) =>
        Effect.promise(async (signal) =>
          replyOf(await fetch(origin + path, { method, headers: headersOf(token), signal }))
        )
    }
  )
