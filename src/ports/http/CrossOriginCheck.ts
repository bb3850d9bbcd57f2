/**
 * Detects cross-origin writes (CSRF). A browser sends `Origin` with such a request; scripts and client libraries do
 * not.
 *
 * The node's own origin is the address at which the browser reached it. A host name is trusted only if the `ownOrigins`
 * setting or the node's certificate lists it, because the owner of any domain can point it at this node (DNS
 * rebinding). IP addresses and `localhost` are always trusted.
 */
import { Context } from "effect"
import type { HttpServerRequest } from "effect/http"
import type { IncomingMessage } from "node:http"
import { identityOf } from "../../net/TlsIdentity.ts"
import type { Certificate } from "../../transport/keys/OperatorCertificate.ts"

/** The `ownOrigins` setting: origins such as `https://locks.example.com` whose pages may send writes. */
export class OwnOrigins extends Context.Service<OwnOrigins, ReadonlySet<string>>()("server/http/OwnOrigins") {}

export const isCrossOriginWrite = (
  origin: string,
  request: HttpServerRequest.HttpServerRequest,
  own: ReadonlySet<string>,
  certificate: (() => Certificate) | null = null
): boolean => {
  const { host = "" } = request.headers
  if (isSafe(request) || own.has(origin)) return false
  const { isEncrypted } = identityOf((request.source as IncomingMessage).socket)
  if (origin !== `${isEncrypted ? "https" : "http"}://${host}`) return true
  return !isAddress.test(host) && !(isEncrypted && certificate?.().isFor(nameIn(host)) === true)
}

export const nameIn = (host: string): string => host.replace(/:\d+$/, "")

/** A WebSocket starts with a GET, but the same-origin policy does not keep a page from using the connection. */
export const isSafe = ({ headers, method }: HttpServerRequest.HttpServerRequest) =>
  (method === "GET" || method === "HEAD") && headers["upgrade"]?.toLowerCase() !== "websocket"

export const isAddress = /^(localhost|\d+\.\d+\.\d+\.\d+|\[[\da-f:.]+\])(:\d+)?$/
