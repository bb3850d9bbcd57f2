/**
 * How a client verifies a node: the options of the TLS handshake, and the check of the pin that must follow it. The
 * renewal thread uses this module too, so it imports no package.
 */
import { isIP } from "node:net"
import { checkServerIdentity, type ConnectionOptions, type PeerCertificate, type TLSSocket } from "node:tls"
import type { HostAndPort } from "../../api/Address.ts"
import { pinOf } from "../../net/Pin.ts"
import { anonymousContext, type MinVersion } from "../../net/SecureContexts.ts"
import { defaultServerName, operatorProtocols, serverNameOf } from "../../net/TlsClientHelloHints.ts"
import type { Credentials } from "./Credentials.ts"

/** Verifies a server by its name and Node's trust store, and sends no key. */
export const byTrustStore: Credentials = { pin: null, key: null, own: null }

/** Nodes always use TLS 1.3. `proxyMinVersion` applies to a server that is verified by a CA, such as a proxy. */
export const handshakeOptions = (
  { host, name = host, port }: HostAndPort,
  { ca, own, pin }: Credentials,
  proxyMinVersion: MinVersion
): ConnectionOptions & HostAndPort => {
  const minVersion = pin === null && own === null ? proxyMinVersion : "1.3"
  return {
    ...ca === undefined && own === null
      ? { secureContext: anonymousContext(minVersion) }
      : { minVersion: `TLSv${minVersion}` },
    // A pin replaces the validation of names, dates and chains.
    ...pin === null
      ? identity(name, host, own !== null)
      : { servername: serverNameOf(pin), rejectUnauthorized: false },
    // As in curl, trusting an intermediate CA is enough.
    ...ca !== undefined && { ca, allowPartialTrustChain: true },
    ...pin === null && own !== null && { ALPNProtocols: operatorProtocols },
    ...own,
    host,
    port
  }
}

/**
 * The TLS options for verifying the server's name. The certificate must name either the host that the user specified
 * or the resolved address of the node.
 *
 * A node needs an SNI name to validate an operator's certificate. SNI cannot carry an IP address, so an operator who
 * connects to an IP address sends a placeholder name.
 */
const identity = (name: string, address: string, isOperator: boolean): ConnectionOptions => {
  const options = { checkServerIdentity: matchesAnyHost(address, name) }
  if (isIP(name) === 0) return { ...options, servername: name }
  return isOperator ? { ...options, servername: defaultServerName } : {}
}

/** Accepts a certificate for any of these hosts. The error refers to the last host. */
const matchesAnyHost = (...hosts: ReadonlyArray<string>) => (_: string, certificate: PeerCertificate) => {
  const errors = hosts.map((host) => checkServerIdentity(host, certificate))
  return errors.includes(undefined) ? undefined : errors.at(-1)
}

/** Explains why the server does not match the pin. Returns null if it does, or if the credentials have no pin. */
export const pinMismatch = (tls: TLSSocket, { pin }: Credentials): string | null => {
  if (pin === null) return null
  const certificate = tls.getPeerX509Certificate()
  if (certificate === undefined) return noCertificate
  const actual = pinOf(certificate)
  if (actual.startsWith(pin)) return null
  return `does not belong to this key's cluster: the key expects ${pin.slice(0, 4)}…, but it presented ${
    actual.slice(0, 4)
  }…`
}

const noCertificate = "its certificate is not visible, so the key was not sent: if a library such as nock " +
  "intercepts this process's sockets, disable it with `nock.restore()` or its equivalent"
