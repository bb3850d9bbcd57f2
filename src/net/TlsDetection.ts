/**
 * Serves TLS and plaintext on the same port, for nodes that have a cluster key or a certificate. The first byte of a
 * connection selects the mode: no plaintext protocol starts with the TLS handshake byte.
 *
 * If a client sends nothing, or invalid TLS, its connection is closed and nothing else is affected.
 */
import { Effect } from "effect"
import type { Socket } from "node:net"
import { TimeShare } from "../limiters/TimeShare.ts"
import { endsDuring } from "./AbandonedConnections.ts"
import type { ClusterKey } from "./ClusterKeyFile.ts"
import type { IdleConnections, Negotiate } from "./ConnectionLimiter.ts"
import { contextOf, type SecureContext } from "./SecureContexts.ts"
import { accept, type TLSSocket } from "./Tls.ts"
import { isHoldfastClient, keyForServerName } from "./TlsClientHelloHints.ts"
import { plainHost, recordOperator } from "./TlsIdentity.ts"

export interface Options {
  readonly keys: Effect.Effect<ReadonlyArray<ClusterKey>>
  /** The certificate for clients whose server name (SNI) does not select a cluster key. */
  readonly certificate?: (() => { readonly context: SecureContext }) | null
  /**
   * Whether to request a certificate from every client. A valid certificate identifies an operator. The HTTP port
   * requests certificates only from Holdfast clients, because browsers would prompt their users.
   */
  readonly alwaysRequestsCertificate: boolean
  /** The ALPN protocols in order of preference, for clients that require the server to confirm one (RFC 7301). */
  readonly protocols?: ReadonlyArray<string> | undefined
  /** The timeout for receiving the first byte, and again for completing the TLS handshake. Default: 10,000 ms. */
  readonly detectionMillisMax?: number | undefined
  /** Called with the address of a client whose TLS version is too old. */
  readonly onOldTlsVersion?: (from: string) => Effect.Effect<void>
}

export const make = (options: Options): Negotiate => {
  const {
    alwaysRequestsCertificate,
    certificate = null,
    detectionMillisMax = 10_000,
    keys,
    protocols,
    onOldTlsVersion = ignore
  } = options
  const handshakes = new TimeShare(handshakesPerBatch)
  const acceptTls = Effect.fnUntraced(function*(net: Socket, hello: Uint8Array): Effect.fn.Return<Socket | null> {
    const from = plainHost(net.remoteAddress)
    const current = yield* keys
    const context = certificate?.().context ?? contextOf(oldestOf(current))
    const contextFor = (name: string) => {
      const key = keyForServerName(current, name)
      return key === undefined ? context : contextOf(key)
    }
    net.allowHalfOpen = false
    const requestsCertificate = alwaysRequestsCertificate || isHoldfastClient(current, hello)
    // Every client is accepted. A valid certificate additionally identifies the client as an operator.
    const verify = (tls: TLSSocket) => {
      recordOperator(tls, current)
      return null
    }
    return yield* accept(net, { context, contextFor, requestsCertificate, key: current[0], protocols }, verify).pipe(
      Effect.catch(({ code }: NodeJS.ErrnoException) =>
        Effect.as(code === "ERR_SSL_UNSUPPORTED_PROTOCOL" ? onOldTlsVersion(from) : Effect.void, null)
      )
    )
  })
  return Effect.fnUntraced(function*(net: Socket, idle: IdleConnections): Effect.fn.Return<Socket | null> {
    const first = yield* orNullAfter(detectionMillisMax, idle.during(net, peek(net)))
    if (first === null) return null
    if (first[0] !== handshakeByte) return net
    const hasEnded = yield* orNullAfter(queuedMillisMax, endsDuring(net, handshakes.admit()))
    return hasEnded === false ? yield* orNullAfter(detectionMillisMax, acceptTls(net, first)) : null
  })
}

const orNullAfter = <A>(millis: number, effect: Effect.Effect<A>): Effect.Effect<A | null> =>
  Effect.timeoutOrElse(effect, { duration: millis, orElse: () => Effect.succeed(null) })

const ignore = () => Effect.void

/** The record type of a TLS handshake (RFC 8446 §5.1). */
const handshakeByte = 0x16

/**
 * How many handshakes may start in one iteration of the event loop. Without a limit, thousands of reconnecting clients
 * would delay the messages between nodes.
 */
export const handshakesPerBatch = 4

/** How long a connection may wait for its handshake to start. */
const queuedMillisMax = 60_000

/** Returns the first chunk without consuming it, or null if the connection ends first. */
const peek = (net: Socket): Effect.Effect<Uint8Array | null> =>
  Effect.callback((resume) => {
    if (!net.readable) return resume(Effect.succeed(null))
    const finish = (bytes: Uint8Array | null) => {
      net.off("data", onData).off("end", onEnd).off("close", onEnd)
      resume(Effect.succeed(bytes))
    }
    const onData = (bytes: Uint8Array) => {
      net.pause()
      net.unshift(bytes)
      finish(bytes)
    }
    const onEnd = () => finish(null)
    net.on("data", onData).on("end", onEnd).on("close", onEnd).resume()
  })

/**
 * Returns the oldest cluster key, which is the default for clients that trust a certificate file. During a key
 * rotation, only the oldest certificate is known to all clients and nodes.
 */
const oldestOf = (keys: ReadonlyArray<ClusterKey>): ClusterKey => {
  const oldest = keys.at(-1)
  if (oldest === undefined) throw new Error("broken invariant: a node that accepts TLS has a key or a certificate")
  return oldest
}
