/**
 * Opens a TLS connection and verifies the node's identity before anything is sent.
 */
import { Effect } from "effect"
import { isIP } from "node:net"
import type { HostAndPort } from "../../api/Address.ts"
import { pinOf } from "../../net/ClusterKeyFile.ts"
import { anonymousContext, type MinVersion } from "../../net/SecureContexts.ts"
import type { Target } from "../../net/Tcp.ts"
import * as Tls from "../../net/Tls.ts"
import { defaultServerName, operatorProtocols, serverNameOf } from "../../net/TlsClientHelloHints.ts"
import { codeOf, CredentialsError } from "../ClientErrors.ts"
import { untrustedCertificate } from "./ConnectionErrorHints.ts"
import type { Credentials } from "./Credentials.ts"

type ResolvedNode = HostAndPort & Target

interface Dialed {
  readonly tls: Tls.TLSSocket
  readonly credentials: Credentials
}

/**
 * Opens a TLS connection, trying each set of credentials until one verifies the server. Nodes always use TLS 1.3.
 * `proxyMinVersion` is the oldest TLS version accepted from a server that is verified by a CA, such as a proxy.
 */
export const dialVerified = (
  to: ResolvedNode,
  [credentials, next, ...others]: readonly [Credentials, ...ReadonlyArray<Credentials>],
  proxyMinVersion: MinVersion = "1.3"
): Effect.Effect<Dialed, Error> =>
  Effect.matchEffect(dialWith(to, credentials, proxyMinVersion), {
    onSuccess: (tls) => Effect.succeed({ tls, credentials }),
    onFailure: (error) =>
      next !== undefined && error instanceof CredentialsError
        ? dialVerified(to, [next, ...others], proxyMinVersion)
        : Effect.fail(error)
  })

const dialWith = (to: ResolvedNode, { hint, ca, own, pin }: Credentials, proxyMinVersion: MinVersion) => {
  const { addresses, host, name = host, port } = to
  const minVersion = pin === null && own === null ? proxyMinVersion : "1.3"
  const options: Tls.DialOptions = {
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
    port,
    addresses
  }
  const verify = (tls: Tls.TLSSocket) => pin === null ? null : mismatch(tls, pin)
  return Tls.dial(options, verify).pipe(
    Effect.map((tls) => tls.setNoDelay(true)),
    Effect.mapError((cause) => {
      const error = describeFailure(cause, name)
      const isHint = error instanceof CredentialsError && hint !== undefined
      return isHint ? new CredentialsError(`${error.message}; ${hint}`) : error
    })
  )
}

/**
 * The TLS options for verifying the server's name. The certificate must name either the host that the user specified
 * or, for compatibility with release 0.1, the resolved address of the node.
 *
 * A node needs an SNI name to validate an operator's certificate. SNI cannot carry an IP address, so an operator who
 * connects to an IP address sends a placeholder name.
 */
const identity = (name: string, address: string, isOperator: boolean): Tls.ConnectionOptions => {
  const checkServerIdentity = Tls.matchesAnyHost(address, name)
  if (isIP(name) === 0) return { servername: name, checkServerIdentity }
  return isOperator ? { servername: defaultServerName, checkServerIdentity } : {}
}

const mismatch = (tls: Tls.TLSSocket, expected: string): CredentialsError | null => {
  const certificate = tls.getPeerX509Certificate()
  if (certificate === undefined) return new CredentialsError(noCertificate)
  const actual = pinOf(certificate)
  return actual.startsWith(expected) ? null : new CredentialsError(
    `does not belong to this key's cluster: the key expects ${expected.slice(0, 4)}…, but it presented ${
      actual.slice(0, 4)
    }…`
  )
}

const describeFailure = (cause: Error & { readonly cert?: Certificate }, name: string): Error => {
  const code = codeOf(cause)
  if (code === "") return new CredentialsError(cause.message)
  // OpenSSL reports these when the response is not TLS.
  if (/^ERR_SSL_(WRONG_VERSION|PACKET_LENGTH)/.test(code)) return new CredentialsError(notEncrypted)
  if (/^ERR_SSL_.*PROTOCOL/.test(code)) return new CredentialsError(tooOld)
  if (code.startsWith("ERR_SSL_")) return new CredentialsError(`rejected the TLS handshake (${code})`)
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") {
    return new CredentialsError(
      `presented a certificate that is not valid for ${name}; it names ${namesOf(cause.cert)}`
    )
  }
  if (!/CERT|SIGNATURE/.test(code)) return cause
  return new CredentialsError(
    `${untrustedCertificate} (${code}): specify the CA in \`ca\` or HOLDFAST_CA_FILE`
  )
}

interface Certificate {
  readonly subjectaltname?: string
}

const namesOf = (certificate: Certificate | undefined): string =>
  certificate?.subjectaltname?.slice(0, namesLengthMax) ?? "nothing"

const namesLengthMax = 200

const tooOld = "does not support TLS 1.3, so it is not a node: if a proxy terminates TLS there, " +
  "specify the CA in `ca` or HOLDFAST_CA_FILE"

const noCertificate = "its certificate is not visible, so the key was not sent: if a library such as nock " +
  "intercepts this process's sockets, disable it with `nock.restore()` or its equivalent"

const notEncrypted = "does not use TLS, so the key was not sent: start it with --cluster-key-file"
