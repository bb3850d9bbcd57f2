/**
 * The `Transport` layer for TCP, with mutual TLS if the nodes have a cluster key.
 *
 * Every commit waits for these messages, so a send hands its bytes to the kernel before returning (unless the peer is
 * slow), and Nagle's algorithm is off.
 */
import { DateTime, Effect, Exit, FiberSet, Latch, Layer, Scope } from "effect"
import type { X509Certificate } from "node:crypto"
import * as Net from "node:net"
import { formatAddress } from "../config/PeerList.ts"
import type { ClusterKey } from "../net/ClusterKeyFile.ts"
import type { BytePull } from "../net/Framing.ts"
import * as HostNames from "../net/HostNames.ts"
import { contextOf } from "../net/SecureContexts.ts"
import { causeOf, errorCode, readSocket } from "../net/SocketReader.ts"
import * as Tcp from "../net/Tcp.ts"
import * as Tls from "../net/Tls.ts"
import { defaultServerName } from "../net/TlsClientHelloHints.ts"
import { authenticates, plainHost } from "../net/TlsIdentity.ts"
import { ConnectionEnded, type Medium, type OpenWire, type Side, type Wire } from "./ByteTransport.ts"
import type { LinkOptions } from "./Handshake.ts"
import { firstExpiry } from "./keys/CertificateExpiry.ts"
import { ClusterKeys } from "./keys/ClusterKeys.ts"
import { certificatesIn } from "./keys/OperatorCertificate.ts"
import type { Versions } from "./Preamble.ts"
import { ourVersions } from "./ProtocolVersions.ts"
import { type Address, Transport, TransportError } from "./Transport.ts"
import { openLinks } from "./TransportAssembly.ts"

export interface Config {
  /** The address at which this node listens for peers. */
  readonly listen: Address
  /** The protocol versions to offer. Default: all that this release supports. */
  readonly versions?: Versions
  /** The cluster keys, if this node has any. */
  readonly keys?: LinkOptions["keys"]
}

export const layer = ({ keys, listen, versions = ourVersions }: Config): Layer.Layer<Transport> =>
  Layer.succeed(Transport, {
    open: (options) => openLinks(tcpMedium(listen), { ...options, versions, ...(keys && { keys }) })
  })

/** The TCP transport layer, with its keys supplied by the `ClusterKeys` service. */
export const layerWithKeys = (config: Config) =>
  Layer.unwrap(Effect.map(ClusterKeys, (keys) => layer({ ...config, keys: keys ?? Effect.succeed([]) })))

export const tcpMedium = (listenAt: Address): Medium => {
  const unflushed: Unflushed = new Set()
  return {
    dial: (_, address) =>
      Effect.mapBoth(HostNames.resolveHost(address), {
        onSuccess: (target) => connect(target, unflushed),
        onFailure: unreachable
      }),
    listen: (accept) => listen(listenAt, accept, unflushed),
    hasUnflushedWrites: () => unflushed.size > 0
  }
}

/** The TLS sockets with buffered bytes that reach the kernel only in the next iteration of the event loop. */
type Unflushed = Set<Net.Socket>

const connect = (target: Tcp.Target, unflushed: Unflushed): OpenWire =>
  Effect.flatMap(Effect.mapError(Tcp.dialScoped(target), unreachable), (net) => openWire(net, unflushed))

const unreachable = (cause: Error) => new ConnectionEnded({ reason: "unreachable", code: errorCode(cause) })

const listen = Effect.fnUntraced(function*(address: Address, accept: (open: OpenWire) => void, unflushed: Unflushed) {
  const fork = yield* FiberSet.makeRuntime()
  const server = yield* Effect.acquireRelease(
    Effect.sync(() => Net.createServer({ noDelay: true, pauseOnConnect: true })),
    (server) => Effect.sync(() => server.close())
  )
  server.on("connection", (net) => accept(openWire(net.on("error", Tcp.ignoreError), unflushed)))
  yield* Effect.callback<void, TransportError>((resume) => {
    // This listener stays attached. It has no effect once the port is open.
    server.on("error", (cause) => resume(Effect.fail(cannotListen(address, cause))))
    server.listen({ ...address }, () => resume(Effect.void))
  })
  server.on("error", (cause) => fork(Effect.logWarning("Cannot accept a connection", cause)))
})

const cannotListen = (address: Address, cause: Error): TransportError =>
  new TransportError({ message: `cannot listen for peers on ${formatAddress(address)}: ${adviceFor(cause)}`, cause })

const adviceFor = (cause: Error): string => {
  switch (errorCode(cause)) {
    case "EADDRINUSE":
      return "the port is in use; stop the program that uses it, or choose another Raft port"
    case "EACCES":
      return "permission denied; choose a Raft port above 1023"
    case "EADDRNOTAVAIL":
    case "ENOTFOUND":
      return "the host is not an address of this machine; choose another host"
    default:
      return cause.message
  }
}

const openWire = Effect.fnUntraced(function*(
  net: Net.Socket,
  unflushed: Unflushed
): Effect.fn.Return<Wire, ConnectionEnded, Scope.Scope> {
  yield* Effect.addFinalizer(() => Effect.sync(() => net.destroy()))
  if (net.destroyed) return yield* new ConnectionEnded({ reason: "closed" })
  const scope = yield* Effect.scope
  const plainScope = yield* Scope.fork(scope)
  const writable = yield* Latch.make(true)
  const onDrain = () => writable.openUnsafe()
  // These three refer to the TCP socket until `startTls` replaces them.
  let socket = net.on("drain", onDrain).on("close", onDrain)
  let pull = yield* Scope.provide(read(net), plainScope)
  let write = (bytes: Uint8Array): boolean => net.write(bytes)
  return {
    remote: formatAddress({ host: plainHost(net.remoteAddress), port: net.remotePort ?? 0 }),
    pull: Effect.suspend(() => pull),
    write: (bytes) => {
      if (!socket.destroyed && !write(bytes)) writable.closeUnsafe()
    },
    backlogBytes: () => socket.writableLength,
    isCongested: () => !socket.destroyed && socket.writableNeedDrain,
    drained: writable.await,
    destroy: () => net.destroy(),
    startTls: Effect.fnUntraced(function*(side, key, received) {
      yield* Scope.close(plainScope, Exit.void)
      const tls = yield* startTls(net, side, key, received)
      socket = tls.on("drain", onDrain).on("close", onDrain)
      pull = yield* Scope.provide(read(tls), scope)
      write = tlsWriter(tls, unflushed)
    })
  }
})

const read = (socket: Net.Socket): Effect.Effect<BytePull<ConnectionEnded>, never, Scope.Scope> =>
  Effect.map(
    readSocket(socket),
    Effect.catchTag("SocketError", (error) => new ConnectionEnded({ reason: "reset", code: errorCode(causeOf(error)) }))
  )

/**
 * A TLS socket completes a write only in the next iteration of the event loop. It buffers further writes until then,
 * and sends them together.
 */
const tlsWriter = (tls: Net.Socket, unflushed: Unflushed) => {
  let isWriting = false
  const onWritten = () => {
    isWriting = false
    unflushed.delete(tls)
  }
  tls.once("close", onWritten)
  return (bytes: Uint8Array): boolean => {
    if (isWriting) unflushed.add(tls)
    isWriting = true
    return tls.write(bytes, onWritten)
  }
}

/**
 * The write buffer limit for TLS sockets. It is large because Node.js counts encrypted bytes as queued until the next
 * event-loop iteration, even if the kernel has accepted them.
 */
const highWaterMark = 1024 * 1024

/**
 * Starts mutual TLS on an open socket. `received` holds the bytes that were already read from the socket. With a
 * cluster key, both sides present the same certificate and compare only the public key. With a CA, each side has its
 * own certificate and verifies the other side's.
 */
export const startTls = Effect.fnUntraced(function*(
  net: Net.Socket,
  side: Side,
  key: ClusterKey,
  received: Uint8Array
): Effect.fn.Return<Tls.TLSSocket, ConnectionEnded> {
  // The event handler that delivered the last bytes still uses the socket, and must return first.
  yield* Effect.yieldNow
  // On a socket that has ended, the TLS handshake would wait forever.
  if (!net.readable) return yield* new ConnectionEnded({ reason: "closed" })
  if (received.length > 0) net.unshift(received)
  const verify = (tls: Tls.TLSSocket) => verifyPeer(key, tls)
  const handshake = side === "dialer"
    ? Tls.dialNode(key, { socket: net, servername: defaultServerName, highWaterMark } as Tls.DialOptions, verify)
    : Tls.accept(net, { context: contextOf(key), key, requestsCertificate: true, highWaterMark }, verify)
  return yield* Effect.mapError(handshake, (cause) => cause instanceof ConnectionEnded ? cause : tlsFailure(key, cause))
})

/** A peer that closes the connection has timed out or rejected the certificate, which is no protocol violation. */
const tlsFailure = (key: ClusterKey, cause: Error): ConnectionEnded => {
  const code = errorCode(cause)
  if (/^(|ECONNRESET|EPIPE)$/.test(code ?? "")) return new ConnectionEnded({ reason: "tls-aborted" })
  return new ConnectionEnded({ reason: key.authority === undefined ? "unauthenticated" : "tls-failed", code })
}

const verifyPeer = (key: ClusterKey, tls: Tls.TLSSocket): ConnectionEnded | null => {
  const certificate = tls.getPeerX509Certificate()
  if (authenticates(key, certificate, tls.authorized, "peer")) return null
  if (key.authority === undefined || certificate === undefined) {
    return new ConnectionEnded({ reason: "unauthenticated" })
  }
  if (tls.authorized) {
    const names = certificate.subjectAltName ?? "no subject alternative names"
    return new ConnectionEnded({ reason: "name-mismatch", code: names.slice(0, namesLengthMax) })
  }
  const code = String(tls.authorizationError)
  if (code === "CERT_HAS_EXPIRED") {
    return new ConnectionEnded({ reason: "expired", code: describeExpired(certificate, key.authority.certificates) })
  }
  return new ConnectionEnded(code === "CERT_NOT_YET_VALID" ? { reason: "expired" } : { reason: "untrusted", code })
}

/** Names the certificate that expired first. The peer's certificates are unverified, so their names are not quoted. */
const describeExpired = (leaf: X509Certificate, caFile: string): string => {
  const chain = [leaf]
  for (let next = leaf.issuerCertificate; next && chain.length < chainLengthMax; next = next.issuerCertificate) {
    chain.push(next)
  }
  const [peer, ca] = [firstExpiry(chain), firstExpiry(certificatesIn(caFile))]
  const [what, { endsAtMillis }] = ca.endsAtMillis <= peer.endsAtMillis
    ? [`the ${ca.what} in \`tlsCaFile\``, ca]
    : ["the peer's certificate", peer]
  return `${what} ended at ${DateTime.formatIso(DateTime.makeUnsafe(endsAtMillis))}`
}

const chainLengthMax = 8

const namesLengthMax = 200
