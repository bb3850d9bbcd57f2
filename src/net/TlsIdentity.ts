/**
 * The identity that TLS establishes for the remote side of a connection, independently of any message on it. The remote
 * side authenticates with the cluster key, or with a certificate from the cluster's CA that has a listed name.
 */
import type { X509Certificate } from "node:crypto"
import type { Socket } from "node:net"
import { type ClusterKey, pinOf } from "./ClusterKey.ts"
import { isEncrypted, type TLSSocket } from "./Tls.ts"

export interface TlsIdentity {
  readonly isEncrypted: boolean
  /** Whether the client authenticated with the cluster key, as nodes and operators can. */
  readonly isOperator: boolean
  /** The remote address, which belongs to a client or a proxy. */
  readonly from: string
}

const operators = new WeakSet<Socket>()

/** Call once after the handshake, which proves that the client holds the private key of its certificate. */
export const recordOperator = (tls: TLSSocket, keys: ReadonlyArray<ClusterKey>): void => {
  const certificate = tls.getPeerX509Certificate()
  if (keys.some((key) => authenticates(key, certificate, tls.authorized, "operator"))) operators.add(tls)
}

export const identityOf = (socket: Socket): TlsIdentity => ({
  isEncrypted: isEncrypted(socket),
  isOperator: operators.has(socket),
  from: plainHost(socket.remoteAddress)
})

/** Removes the IPv4-mapped prefix: a dual-stack port reports `10.0.0.1` as `::ffff:10.0.0.1`. */
export const plainHost = (address = ""): string => address.replace(/^::ffff:(?=\d+\.)/, "")

/**
 * Whether the certificate authenticates its holder in this role: it has the cluster key itself, or comes from the CA
 * and has a listed name. `isAuthorized` is the result of the usual TLS checks of dates and chain.
 */
export const authenticates = (
  { authority, pin }: ClusterKey,
  certificate: X509Certificate | undefined,
  isAuthorized: boolean,
  role: "peer" | "operator"
): boolean => {
  if (certificate === undefined) return false
  if (authority === undefined) return pinOf(certificate) === pin
  const { operatorNames, peerNames } = authority
  return isAuthorized && hasName(certificate, role === "peer" ? peerNames : [...peerNames, ...operatorNames])
}

const hasName = (certificate: X509Certificate, listed: ReadonlyArray<string>): boolean =>
  namesOf(certificate).some((name) => listed.some((pattern) => matches(normalize(pattern), normalize(name))))

/** DNS names are case-insensitive, and so are URIs up to the path (RFC 5280 §7). */
const normalize = (name: string): string =>
  name.replace(/^[^:]+$|^[^:]+:\/\/[^/?#]*/, (insensitive) => insensitive.toLowerCase())

/** A leading `*.` in a pattern matches exactly one label, or the same wildcard in a certificate. */
const matches = (pattern: string, name: string): boolean => {
  if (name === pattern) return true
  if (!pattern.startsWith("*.")) return false
  const dot = name.indexOf(".")
  return dot > 0 && name.slice(dot) === pattern.slice(1) && /^[\w-]+$/.test(name.slice(0, dot))
}

/** The DNS names and URIs. Node.js JSON-quotes a name with unusual characters, so that it cannot pass for two names. */
const namesOf = ({ subjectAltName = "" }: X509Certificate): ReadonlyArray<string> =>
  [...subjectAltName.matchAll(/(?:^|, )(\w[\w ]*):("(?:[^"\\]|\\.)*"|[^,]*)/g)].flatMap(([, kind, text = ""]) =>
    kind === "DNS" || kind === "URI" ? [text.startsWith("\"") ? String(JSON.parse(text)) : text] : []
  )
