/**
 * Protects reads against DNS rebinding: a web page points its own domain at the node, and the browser then lets it read
 * the responses. Such a request has the page's domain in `Host`. `CrossOriginCheck.ts` covers writes and WebSockets.
 *
 * Only a node that knows all its names can check them: one that listens on loopback, or has a host name in
 * `ownOrigins`. The check is not needed with authentication, or over TLS, where the browser verifies the name.
 */
import { Context, Effect, Layer } from "effect"
import type { HttpServerRequest } from "effect/http"
import type { IncomingMessage } from "node:http"
import { NodeConfig } from "../../config/NodeConfig.ts"
import { isLoopback } from "../../config/Warnings.ts"
import { identityOf } from "../../net/TlsIdentity.ts"
import { LocalNode } from "../../server/LocalNodeState.ts"
import { isAddress, isSafe, nameIn } from "./CrossOriginCheck.ts"

export class HostCheck extends Context.Service<HostCheck, {
  /** Whether the node serves plaintext reads under this host name, which is in lowercase. */
  readonly allows: (name: string) => boolean
}>()("server/http/HostCheck") {
  static readonly layer = Layer.effect(HostCheck, Effect.suspend(() => make))
}

const make = Effect.gen(function*() {
  const { host, ownOrigins, peers } = yield* NodeConfig
  const { requiresAuthentication } = yield* LocalNode
  const configured = ownOrigins.map((origin) => new URL(origin).hostname).filter((name) => !isAddress.test(name))
  const isChecked = isLoopback(host) || configured.length > 0
  const names = new Set([...configured, ...[{ host }, ...peers.values()].map((peer) => peer.host.toLowerCase())])
  return HostCheck.of({ allows: (name) => !isChecked || names.has(name) || requiresAuthentication() })
})

/** Health checks are exempt, because load balancers send them under any name. */
export const isForeignRead = (request: HttpServerRequest.HttpServerRequest, check: HostCheck["Service"]): boolean => {
  const host = request.headers["host"]?.toLowerCase()
  return host !== undefined && !isAddress.test(host) && isSafe(request) && !check.allows(nameIn(host)) &&
    !isHealthCheck.test(request.url) && !identityOf((request.source as IncomingMessage).socket).isEncrypted
}

const isHealthCheck = /^\/(healthz|readyz)(\?|$)/
