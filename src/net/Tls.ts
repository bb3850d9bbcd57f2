/**
 * All TLS handshakes, for both clients and servers. The caller supplies its own certificate and a function that
 * verifies the remote certificate. The socket is returned only after verification, so no data reaches an impostor.
 *
 * | dialing side | presents | expects |
 * | --- | --- | --- |
 * | a node, for Raft or HTTP | the cluster key | the cluster key |
 * | a client | nothing; it sends its access key next | the cluster key whose pin is in the access key |
 * | an operator | the cluster key | the same key |
 * | a client or browser, if the node has a public certificate | nothing | a certificate for the host |
 *
 * With a private PKI, a certificate from its CA replaces the cluster key.
 */
import { Effect } from "effect"
import { isIP, type Socket } from "node:net"
import { connect, type ConnectionOptions, createServer, type Server, TLSSocket } from "node:tls"
import type { ClusterKey } from "./ClusterKeyFile.ts"
import { contextOf, optionsOf, type SecureContext } from "./SecureContexts.ts"
import { ignoreError, race, type Target, via } from "./Tcp.ts"

export type { TLSSocket }

/** Verifies the remote certificate. Returns null if the certificate is accepted. */
export type Verify = (tls: TLSSocket) => Error | null

/** The TLS options, with either a host to connect to or an open socket. */
export type DialOptions = ConnectionOptions & (Target | { readonly socket: Socket })

/** Opens a TLS connection, and closes it again if certificate verification fails. */
export const dial = (options: DialOptions, verify: Verify): Effect.Effect<TLSSocket, Error> =>
  verified("addresses" in options ? connectToAny(options) : handshake(() => connect(options), "secureConnect"), verify)

/** Opens a TLS connection with the default checks of Node.js, as for an `https://` URL. */
export const dialPublic = (to: Target): Effect.Effect<TLSSocket, Error> =>
  dial({ ...to, ...isIP(to.host) === 0 && { servername: to.host } }, () => null)

/** Connects to another node and presents `key`. The host name check is disabled: `verify` checks the node's name. */
export const dialNode = (
  key: ClusterKey,
  options: DialOptions,
  verify: Verify
): Effect.Effect<TLSSocket, Error> =>
  dial({
    ...options,
    secureContext: contextOf(key),
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined
  }, verify)

export interface AcceptOptions {
  /** The default certificate. */
  readonly context: SecureContext
  /** Selects the certificate for a client that sends a server name (SNI). */
  readonly contextFor?: (name: string) => SecureContext
  readonly requestsCertificate: boolean
  /** The node's cluster key. If the key has a CA, client certificates are verified against that CA. */
  readonly key: ClusterKey | undefined
  /** The ALPN protocols in order of preference, for clients that require the server to confirm one (RFC 7301). */
  readonly protocols?: ReadonlyArray<string> | undefined
  readonly highWaterMark?: number
}

/** Runs the server side of the handshake on an accepted connection. The connection is closed if verification fails. */
export const accept = (net: Socket, options: AcceptOptions, verify: Verify): Effect.Effect<TLSSocket, Error> => {
  const { context, contextFor, highWaterMark, key, protocols, requestsCertificate } = options
  if (requestsCertificate && key?.authority !== undefined) return verified(acceptWithCa(net, key), verify)
  const start = () =>
    new TLSSocket(net, {
      isServer: true,
      secureContext: context,
      requestCert: requestsCertificate,
      rejectUnauthorized: false,
      ...protocols !== undefined && { ALPNProtocols: [...protocols] },
      ...contextFor !== undefined && { SNICallback: (name, callback) => callback(null, contextFor(name)) },
      ...highWaterMark !== undefined && { highWaterMark }
    })
  return verified(handshake(start, "secure"), verify)
}

const verified = (connected: Effect.Effect<TLSSocket, Error>, verify: Verify): Effect.Effect<TLSSocket, Error> =>
  Effect.flatMap(connected, (tls) => {
    const error = verify(tls)
    if (error === null) return Effect.succeed(tls)
    tls.destroy()
    return Effect.fail(error)
  })

type HandshakeEvent = "secureConnect" | "secure"

const connectToAny = ({ addresses, ...options }: ConnectionOptions & Target): Effect.Effect<TLSSocket, Error> =>
  Effect.callback((resume) =>
    Effect.sync(race(addresses, {
      open: (address) => connect({ ...options, ...via(address) }),
      onConnect: (tls) => onHandshake(tls, "secureConnect", resume),
      onFailure: (error) => resume(Effect.fail(error))
    }))
  )

const handshake = (start: () => TLSSocket, done: HandshakeEvent): Effect.Effect<TLSSocket, Error> =>
  Effect.callback((resume) => {
    const tls = start().on("error", ignoreError)
    onHandshake(tls, done, resume)
    return Effect.sync(() => tls.destroy())
  })

const onHandshake = (
  tls: TLSSocket,
  done: HandshakeEvent,
  resume: (result: Effect.Effect<TLSSocket, Error>) => void
) => {
  const onError = (error: Error) => resume(Effect.fail(error))
  const onClose = () => onError(closedDuringHandshake)
  tls.on("error", onError).on("close", onClose).once(done, () => {
    // These listeners would retain the fiber for as long as the connection is open.
    resume(Effect.succeed(tls.off("error", onError).off("close", onClose)))
  })
}

const closedDuringHandshake = new Error("ended the connection")

interface Verifier {
  readonly server: Server
  /** Pending handshakes, keyed by local and remote address, which are the same for the TCP and the TLS socket. */
  readonly pending: Map<string, (tls: TLSSocket) => void>
}

const verifiers = new WeakMap<ClusterKey, Verifier>()

/**
 * Accepts a TLS connection and verifies the client certificate against the CA; the result is in `authorized`. Node.js
 * does this only in a `tls.Server`, so the connection is passed to a per-key server that never listens.
 */
const acceptWithCa = (net: Socket, key: ClusterKey): Effect.Effect<TLSSocket, Error> =>
  Effect.callback((resume) => {
    const { pending, server } = verifierOf(key)
    const endpoints = endpointsOf(net)
    const unregister = () => {
      if (pending.get(endpoints) === onSecure) pending.delete(endpoints)
    }
    const onSecure = (tls: TLSSocket) => {
      unregister()
      resume(Effect.succeed(tls.on("error", ignoreError)))
    }
    pending.set(endpoints, onSecure)
    net.once("close", () => {
      unregister()
      resume(Effect.fail(closedDuringHandshake))
    })
    server.emit("connection", net)
    return Effect.sync(() => net.destroy())
  })

const verifierOf = (key: ClusterKey): Verifier => {
  const known = verifiers.get(key)
  if (known !== undefined) return known
  const pending: Verifier["pending"] = new Map()
  const server = createServer({
    ...optionsOf(key),
    requestCert: true,
    rejectUnauthorized: false,
    // A server honors `allowPartialTrustChain` only in an SNI context, so Holdfast clients always send a server name.
    SNICallback: (_, callback) => callback(null, contextOf(key))
  })
  server.on("secureConnection", (tls) => pending.get(endpointsOf(tls))?.(tls))
  server.on("tlsClientError", (_, tls) => tls.destroy())
  const verifier = { server, pending }
  verifiers.set(key, verifier)
  return verifier
}

export const isEncrypted = (socket: Socket): boolean => socket instanceof TLSSocket

const endpointsOf = ({ localAddress, localPort, remoteAddress, remotePort }: Socket): string =>
  `${localAddress} ${localPort} ${remoteAddress} ${remotePort}`
