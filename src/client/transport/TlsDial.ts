/**
 * An encrypted connection to a node that has proved its identity. Nothing is sent before that.
 */
import { Effect } from "effect"
import { isIP } from "node:net"
import type { HostAndPort } from "../../api/Address.ts"
import { pinOf } from "../../net/ClusterKey.ts"
import { anyName, nameOf, protocolsOfOperator } from "../../net/Greeting.ts"
import * as HostNames from "../../net/HostNames.ts"
import { contextWithout, type MinVersion } from "../../net/SecureContexts.ts"
import * as Tls from "../../net/Tls.ts"
import { codeOf, CredentialsError } from "../ClientErrors.ts"
import type { Credentials } from "./Credentials.ts"
import { untrustedCertificate } from "./HttpErrors.ts"

/** A node, and the addresses at which it may be. */
export interface ResolvedNode extends HostAndPort {
  readonly addresses: ReadonlyArray<string>
}

/** The time for a connection begins when the node is found. */
export const resolveHost = (node: HostAndPort): Effect.Effect<ResolvedNode, Error> =>
  Effect.map(HostNames.find(node.host), (addresses) => ({ ...node, addresses }))

/** Options for a socket. */
export const socketOptions = ({ addresses, host, port }: ResolvedNode) => ({
  host,
  port,
  ...HostNames.ways(addresses, attemptMillis)
})

/** Long enough for a connection to another continent. */
const attemptMillis = 250

interface Dialed {
  readonly tls: Tls.TLSSocket
  readonly proof: Credentials
}

/**
 * Connects with the first of these proofs whose pin the node can show. Nodes speak TLS 1.3; `ofOthers` is the oldest
 * TLS of those whom an authority vouches for, such as a proxy.
 */
export const dialVerified = (
  to: ResolvedNode,
  [proof, next, ...others]: readonly [Credentials, ...ReadonlyArray<Credentials>],
  ofOthers: MinVersion = "1.3"
): Effect.Effect<Dialed, Error> =>
  Effect.matchEffect(dialWith(to, proof, ofOthers), {
    onSuccess: (tls) => Effect.succeed({ tls, proof }),
    onFailure: (error) =>
      next !== undefined && error instanceof CredentialsError
        ? dialVerified(to, [next, ...others], ofOthers)
        : Effect.fail(error)
  })

const dialWith = (to: ResolvedNode, { besides, ca, own, pin }: Credentials, ofOthers: MinVersion) => {
  const { name = to.host } = to
  const minVersion = pin === null && own === null ? ofOthers : "1.3"
  const options: Tls.ConnectionOptions = {
    ...socketOptions(to),
    ...ca === undefined && own === null
      ? { secureContext: contextWithout(minVersion) }
      : { minVersion: `TLSv${minVersion}` },
    // If there is a pin, it replaces the check of names, dates and chains.
    ...pin === null ? identity(name, to.host, own !== null) : { servername: nameOf(pin), rejectUnauthorized: false },
    // An intermediate authority is enough, as for curl.
    ...ca !== undefined && { ca, allowPartialTrustChain: true },
    ...pin === null && own !== null && { ALPNProtocols: protocolsOfOperator },
    ...own
  }
  const judge = (tls: Tls.TLSSocket) => pin === null ? null : mismatch(tls, pin)
  return Tls.dial(options, judge).pipe(
    Effect.map((tls) => tls.setNoDelay(true)),
    Effect.mapError((cause) => {
      const error = whyNot(cause, name)
      const isHint = error instanceof CredentialsError && besides !== undefined
      return isHint ? new CredentialsError(`${error.message}; ${besides}`) : error
    })
  )
}

/**
 * The certificate has to name what the user wrote, or, as clients of 0.1 ask, the address of one node of several behind
 * that name. TLS itself can ask only for a name, and a node judges the certificate of an operator by the context for
 * that: so an operator who connects to an address gives any name.
 */
const identity = (name: string, address: string, isOperator: boolean): Tls.ConnectionOptions => {
  const checkServerIdentity = Tls.namesOneOf(address, name)
  if (isIP(name) === 0) return { servername: name, checkServerIdentity }
  return isOperator ? { servername: anyName, checkServerIdentity } : {}
}

const mismatch = (tls: Tls.TLSSocket, expected: string): CredentialsError | null => {
  const certificate = tls.getPeerX509Certificate()
  const shown = certificate === undefined ? "" : pinOf(certificate)
  return shown.startsWith(expected) ? null : new CredentialsError(
    `is not the cluster of this key: the key expects ${expected.slice(0, 4)}…, it shows ${shown.slice(0, 4)}…`
  )
}

const whyNot = (cause: Error & { readonly cert?: Certificate }, name: string): Error => {
  const code = codeOf(cause)
  if (code === "") return new CredentialsError(cause.message)
  // TLS reports these when the answer is not TLS.
  if (/^ERR_SSL_(WRONG_VERSION|PACKET_LENGTH)/.test(code)) return new CredentialsError(notEncrypted)
  if (/^ERR_SSL_.*PROTOCOL/.test(code)) return new CredentialsError(tooOld)
  if (code.startsWith("ERR_SSL_")) return new CredentialsError(`refuses the handshake (${code})`)
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") {
    return new CredentialsError(`shows a certificate that does not name ${name}, but ${namesOf(cause.cert)}`)
  }
  if (!/CERT|SIGNATURE/.test(code)) return cause
  return new CredentialsError(
    `${untrustedCertificate} (${code}): \`ca\` or HOLDFAST_CA_FILE names whom to trust`
  )
}

interface Certificate {
  readonly subjectaltname?: string
}

const namesOf = (certificate: Certificate | undefined): string =>
  certificate?.subjectaltname?.slice(0, namesLengthMax) ?? "nothing"

const namesLengthMax = 200

const tooOld =
  "speaks no TLS 1.3, so it is no node: if a proxy ends TLS there, `ca` or HOLDFAST_CA_FILE names whom to trust"

const notEncrypted = "does not encrypt, so no key was sent to it: start it with --cluster-key-file"
