/**
 * Opens a connection to a node's RPC port, which is closed with the scope. The connection uses TLS if and only if the
 * client has credentials, such as an access key. The caller limits how long the dial may take.
 */
import { Effect, type Scope } from "effect"
import type { Socket } from "node:net"
import type { HostAndPort } from "../../api/Address.ts"
import { encodeKey } from "../../api/rpc/Wire.ts"
import { resolveHost } from "../../net/HostNames.ts"
import { isWorkerd } from "../../net/Runtime.ts"
import * as Tcp from "../../net/Tcp.ts"
import { CredentialsError } from "../ClientErrors.ts"
import { unverifiableInWorkerd } from "./ConnectionErrorHints.ts"
import { CurrentCredentials } from "./Credentials.ts"
import { dialVerified } from "./TlsDial.ts"

/** Resolves the host name and returns a connected socket. */
export const dial = Effect.fnUntraced(function*(node: HostAndPort): Effect.fn.Return<Socket, Error, Scope.Scope> {
  const [first, ...others] = yield* yield* CurrentCredentials
  const found = yield* resolveHost(node)
  if (first === undefined) return yield* Tcp.dialScoped(found)
  if (isWorkerd) return yield* Effect.fail(new CredentialsError(unverifiableInWorkerd))
  const { credentials, tls } = yield* Effect.acquireRelease(
    dialVerified(found, [first, ...others]),
    ({ tls }) => Effect.sync(() => tls.destroy()),
    { interruptible: true }
  )
  if (credentials.key !== null) tls.write(encodeKey(credentials.key))
  return tls
})
