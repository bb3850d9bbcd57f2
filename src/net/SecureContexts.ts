/**
 * TLS secure contexts: the certificate that one side presents, and its minimum TLS version. Contexts are shared between
 * connections, because creating one costs more than a handshake. Session resumption is disabled, so every connection
 * authenticates again.
 */
import { constants } from "node:crypto"
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls"
import type { ClusterKey } from "./ClusterKey.ts"

export type { SecureContext }

export type MinVersion = "1.3" | "1.2"

const byKey = new WeakMap<ClusterKey, SecureContext>()

export const contextOf = (key: ClusterKey): SecureContext => {
  const known = byKey.get(key)
  if (known !== undefined) return known
  const context = createSecureContext(optionsOf(key))
  byKey.set(key, context)
  return context
}

export const optionsOf = ({ authority, certificate, privateKey }: ClusterKey): SecureContextOptions => ({
  key: privateKey,
  cert: certificate,
  minVersion: "TLSv1.3",
  secureOptions: constants.SSL_OP_NO_TICKET,
  // PKI tools often supply an intermediate CA without its root.
  ...authority && { ca: authority.certificates, allowPartialTrustChain: true }
})

/** For a public server certificate. Throws if the key or the chain is invalid, or if they do not match. */
export const contextWith = (privateKey: string, chain: string, minVersion: MinVersion): SecureContext =>
  createSecureContext({
    key: privateKey,
    cert: chain,
    minVersion: `TLSv${minVersion}`,
    secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION
  })

const anonymous = new Map<MinVersion, SecureContext>()

/** For a client that has no certificate and uses the default trust store of Node.js. */
export const contextWithout = (minVersion: MinVersion): SecureContext => {
  const context = anonymous.get(minVersion) ?? createSecureContext({ minVersion: `TLSv${minVersion}` })
  anonymous.set(minVersion, context)
  return context
}
