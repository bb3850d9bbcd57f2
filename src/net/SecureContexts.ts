/**
 * Creates TLS secure contexts, which specify a certificate and a minimum TLS version. Connections share contexts,
 * because creating a context costs more than a handshake. Session resumption is disabled, so every connection
 * authenticates again.
 */
import { constants } from "node:crypto"
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls"
import type { ClusterKey } from "./ClusterKeyFile.ts"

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

/** Creates the context for a public server certificate. Throws if the key and chain are invalid or do not match. */
export const contextWith = (privateKey: string, chain: string, minVersion: MinVersion): SecureContext =>
  createSecureContext({
    key: privateKey,
    cert: chain,
    minVersion: `TLSv${minVersion}`,
    secureOptions: constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION
  })

const anonymous = new Map<MinVersion, SecureContext>()

/** Returns the context for a client that has no certificate and uses the default trust store of Node.js. */
export const anonymousContext = (minVersion: MinVersion): SecureContext => {
  const context = anonymous.get(minVersion) ?? createSecureContext({ minVersion: `TLSv${minVersion}` })
  anonymous.set(minVersion, context)
  return context
}
