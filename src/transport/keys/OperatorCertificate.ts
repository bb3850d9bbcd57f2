/**
 * The operator-supplied certificate from `tlsCertFile` and `tlsKeyFile`. Browsers and other clients trust it if they
 * trust its CA.
 */
import { Context, Effect, Layer, Result } from "effect"
import { createPrivateKey, X509Certificate } from "node:crypto"
import { isIP } from "node:net"
import { contextWith, type MinVersion, type SecureContext } from "../../net/SecureContexts.ts"
import { TransportError } from "../Transport.ts"
import { type CertificateExpiry, firstExpiry } from "./CertificateExpiry.ts"
import { type KeyFileServices, type Options, watch } from "./WatchedKeyFiles.ts"

export interface Certificate {
  readonly context: SecureContext
  /** Whether the certificate is valid for this host name or IP address. */
  readonly isFor: (host: string) => boolean
  readonly expiry: CertificateExpiry
  /** The private key and the certificate chain, in PEM format. */
  readonly privateKey: string
  readonly chain: string
  /** The minimum TLS version for connections that use this certificate. */
  readonly minVersion: MinVersion
}

/** Provides the node's current TLS certificate; null if no certificate is configured. */
export class OwnCertificate
  extends Context.Service<OwnCertificate, (() => Certificate) | null>()("node/keys/OwnCertificate")
{
  /** The layer for a node without a certificate. */
  static readonly layerNone: Layer.Layer<OwnCertificate> = Layer.succeed(OwnCertificate, null)
}

/** Loads the certificate files and reloads them on change. Fails if the files are unusable at startup. */
export const layer = (files: CertificateFiles | null): Layer.Layer<OwnCertificate, TransportError, KeyFileServices> =>
  files === null ? OwnCertificate.layerNone : Layer.effect(OwnCertificate, watch(certificateFiles(files)))

export interface CertificateFiles {
  readonly certFile: string
  readonly keyFile: string
  readonly minVersion?: MinVersion
}

export const certificateFiles = ({ certFile, keyFile, minVersion }: CertificateFiles): Options<Certificate> => ({
  what: "certificate",
  files: [{ name: "the certificate file", path: certFile }, { name: "the key file", path: keyFile }],
  parse: (chain = "", privateKey = "") =>
    Result.mapError(
      parse(chain, privateKey, minVersion),
      (reason) => new TransportError({ message: `the certificate ${certFile} and its key ${keyFile}: ${reason}` })
    ),
  expiry: ({ expiry }) => expiry,
  refused: Effect.logWarning("Cannot use the new certificate; keeping the previous one")
})

/**
 * Parses a certificate chain and its private key, which may come from the same file. Errors never include their
 * contents.
 */
export const parse = (
  chain: string,
  privateKey: string,
  minVersion: MinVersion = "1.3"
): Result.Result<Certificate, string> => {
  const certificates = certificatesIn(chain)
  const [leaf] = certificates
  if (leaf === undefined) return Result.fail("the certificate file contains no complete PEM certificate")
  const key = parsePrivateKey(privateKey)
  if (key === null) return Result.fail("the key file contains no complete, unencrypted PEM private key")
  if (!leaf.checkPrivateKey(key)) return Result.fail("the key does not match the certificate")
  return Result.try({
    try: () => ({
      context: contextWith(privateKey, chain, minVersion),
      isFor: (host: string) => coversHost(leaf, host),
      expiry: firstExpiry(certificates),
      privateKey,
      chain,
      minVersion
    }),
    catch: () => "TLS cannot use them"
  })
}

/** Whether the certificate covers the host. A malformed name, on which Node.js throws, counts as not covered. */
export const coversHost = (certificate: X509Certificate, host: string): boolean => {
  try {
    return (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined
  } catch {
    return false
  }
}

/** Returns all certificates in a PEM string, ignoring keys. Returns an empty list if any certificate is malformed. */
export const certificatesIn = (text: string): ReadonlyArray<X509Certificate> => {
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []
  if (blocks.length !== text.match(/-----BEGIN (?!.*(?:KEY|PARAMETERS)-----)/g)?.length) return []
  try {
    return blocks.map((block) => new X509Certificate(block))
  } catch {
    return []
  }
}

const parsePrivateKey = (text: string) => {
  try {
    return createPrivateKey(text)
  } catch {
    return null
  }
}
