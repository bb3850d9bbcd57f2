/**
 * The identity of a connection's remote side, as established by the TLS handshake alone. The remote side authenticates
 * with the cluster key, or with a certificate that the cluster's CA issued for an allowed name.
 */
import type { X509Certificate } from "node:crypto"
import type { Socket } from "node:net"
import type { ClusterKey } from "./ClusterKeyFile.ts"
import { pinOf } from "./Pin.ts"
import { isEncrypted, type TLSSocket } from "./Tls.ts"

export interface TlsIdentity {
  readonly isEncrypted: boolean
  /** Whether the client authenticated with the cluster key, which only nodes and operators have. */
  readonly isOperator: boolean
  /** The remote address, which belongs to a client or a proxy. */
  readonly from: string
}

const operators = new WeakSet<Socket>()

/** Marks the socket as an operator's if its certificate is valid. Call once, after the handshake has completed. */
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
 * Whether the certificate is valid for this role. The certificate must either contain the cluster key, or be issued by
 * the CA for an allowed name. `isAuthorized` is the result of the standard TLS checks of dates and chain.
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

/** Lowercases a DNS name, or the scheme and host of a URI. These parts are case-insensitive (RFC 5280 §7). */
const normalize = (name: string): string =>
  name.replace(/^[^:]+$|^[^:]+:\/\/[^/?#]*/, (insensitive) => insensitive.toLowerCase())

/** Matches a certificate name against a pattern. A leading `*.` matches exactly one DNS label, or a literal `*.`. */
const matches = (pattern: string, name: string): boolean => {
  if (name === pattern) return true
  if (!pattern.startsWith("*.")) return false
  const dot = name.indexOf(".")
  return dot > 0 && name.slice(dot) === pattern.slice(1) && /^[\w-]+$/.test(name.slice(0, dot))
}

/**
 * Extracts the DNS names and URIs of a certificate. Node.js JSON-quotes a name that has unusual characters, so such a
 * name cannot be mistaken for two names.
 */
const namesOf = ({ subjectAltName = "" }: X509Certificate): ReadonlyArray<string> =>
  [...subjectAltName.matchAll(/(?:^|, )(\w[\w ]*):("(?:[^"\\]|\\.)*"|[^,]*)/g)].flatMap(([, kind, text = ""]) =>
    kind === "DNS" || kind === "URI" ? [text.startsWith("\"") ? String(JSON.parse(text)) : text] : []
  )
