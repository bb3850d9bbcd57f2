/**
 * Opens a TLS connection and verifies the node's identity before anything is sent.
 */
import { Effect } from "effect"
import type { HostAndPort } from "../../api/Address.ts"
import type { MinVersion } from "../../net/SecureContexts.ts"
import type { Target } from "../../net/Tcp.ts"
import * as Tls from "../../net/Tls.ts"
import { codeOf, CredentialsError } from "../ClientErrors.ts"
import { untrustedCertificate } from "./ConnectionErrorHints.ts"
import type { Credentials } from "./Credentials.ts"
import { handshakeOptions, pinMismatch } from "./TlsVerification.ts"

type ResolvedNode = HostAndPort & Target

interface Dialed {
  readonly tls: Tls.TLSSocket
  readonly credentials: Credentials
}

/** Opens a TLS connection, trying each set of credentials until one verifies the server. */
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

const dialWith = (to: ResolvedNode, credentials: Credentials, proxyMinVersion: MinVersion) => {
  const { addresses, host, name = host } = to
  const { hint } = credentials
  const verify = (tls: Tls.TLSSocket) => {
    const why = pinMismatch(tls, credentials)
    return why === null ? null : new CredentialsError(why)
  }
  return Tls.dial({ ...handshakeOptions(to, credentials, proxyMinVersion), addresses }, verify).pipe(
    Effect.map((tls) => tls.setNoDelay(true)),
    Effect.mapError((cause) => {
      const error = describeFailure(cause, name)
      const isHint = error instanceof CredentialsError && hint !== undefined
      return isHint ? new CredentialsError(`${error.message}; ${hint}`) : error
    })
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

const notEncrypted = "does not use TLS, so the key was not sent: start it with --cluster-key-file"
