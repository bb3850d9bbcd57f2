/**
 * Opens a connection to a node's RPC port, which is closed with the scope. The connection uses TLS if and only if the
 * client has credentials, such as an access key. The caller limits how long the dial may take.
 */
import { Effect, type Scope } from "effect"
import { createConnection, type Socket } from "node:net"
import type { HostAndPort } from "../../api/Address.ts"
import { encodeKey } from "../../api/rpc/Wire.ts"
import { isWorkerd } from "../../net/Runtime.ts"
import { CredentialsError } from "../ClientErrors.ts"
import { unverifiableInWorkerd } from "./ConnectionErrorHints.ts"
import { CurrentCredentials } from "./Credentials.ts"
import { dialVerified, type ResolvedNode, resolveHost, socketOptions } from "./TlsDial.ts"

/** Resolves the host name and opens a socket. The socket may still be connecting: see `whenConnected`. */
export const dial = Effect.fnUntraced(function*(node: HostAndPort): Effect.fn.Return<Socket, Error, Scope.Scope> {
  const [first, ...others] = yield* yield* CurrentCredentials
  const found = yield* resolveHost(node)
  if (first === undefined) return yield* dialPlaintext(found)
  if (isWorkerd) return yield* Effect.fail(new CredentialsError(unverifiableInWorkerd))
  const { credentials, tls } = yield* Effect.acquireRelease(
    dialVerified(found, [first, ...others]),
    ({ tls }) => Effect.sync(() => tls.destroy()),
    { interruptible: true }
  )
  if (credentials.key !== null) tls.write(encodeKey(credentials.key))
  return tls
})

const dialPlaintext = (found: ResolvedNode) =>
  Effect.acquireRelease(
    Effect.sync(() => createConnection({ ...socketOptions(found), noDelay: true })),
    (net) => Effect.sync(() => net.destroy())
  )

/** Calls `callback` when the socket has connected, or immediately if it is already connected, as TLS sockets are. */
export const whenConnected = (net: Socket, callback: () => void): void => {
  if (net.connecting) net.once("connect", callback)
  else callback()
}
