/**
 * Parses and formats the cluster key file: PEM private keys, each followed by its certificate, with the current key
 * first. A key is identified by its pin (public key hash). The certificate's names, dates and chain are ignored.
 */
import { Result } from "effect"
import { Buffer } from "node:buffer"
import { createPrivateKey, X509Certificate } from "node:crypto"
import { pinOf } from "./Pin.ts"

export interface ClusterKey {
  /** SHA-256 of the public key, in hex. */
  readonly pin: string
  /** The private key in PEM format. `certificate` is also PEM. */
  readonly privateKey: string
  readonly certificate: string
  /** Set if each node has its own certificate. Peers are then verified against this CA, and `pin` is the CA's hash. */
  readonly authority?: Authority
}

/** The CA of a private PKI. */
export interface Authority {
  /** The CA certificates in PEM format. */
  readonly certificates: string
  /** The names that are allowed in a node's certificate. `operatorNames` lists the names allowed for operators. */
  readonly peerNames: ReadonlyArray<string>
  readonly operatorNames: ReadonlyArray<string>
}

/** The maximum number of keys in the file. A key rotation needs two; the rest allows for interrupted rotations. */
const keysMax = 8

/** Formats a public key hash for `curl --pinnedpubkey` and similar tools. */
export const curlPin = (pin: string): string => `sha256//${Buffer.from(pin, "hex").toString("base64")}`

/** Parses a key file. Error messages never quote its contents. */
export const parse = (text: string): Result.Result<ReadonlyArray<ClusterKey>, string> => {
  const blocks = [...text.matchAll(block)].map(([pem]) => `${pem}\n`)
  const headerCount = text.match(/-----BEGIN /g)?.length ?? 0
  if (headerCount === 0 && Buffer.from(text, "base64").includes("-----BEGIN ")) {
    return Result.fail("is base64-encoded, as in a Kubernetes Secret: decode it with `base64 -d`")
  }
  if (headerCount === 0) return Result.fail("contains no key: create one with `holdfast cluster-key new`")
  if (headerCount !== blocks.length || blocks.length % 2 !== 0) return Result.fail("is truncated: copy it again")
  if (blocks.length > 2 * keysMax) return Result.fail(`contains more than ${keysMax} keys`)
  const keys: Array<ClusterKey> = []
  for (let at = 0; at < blocks.length; at += 2) {
    const key = keyOf(blocks[at]!, blocks[at + 1]!)
    if (key === null) return Result.fail("is corrupt, or was not created by `holdfast cluster-key`")
    keys.push(key)
  }
  return Result.succeed(keys)
}

const block = /-----BEGIN ([A-Z ]+)-----[^-]+-----END \1-----/g

const keyOf = (privateKey: string, certificate: string): ClusterKey | null => {
  try {
    const key = createPrivateKey(privateKey)
    const x509 = new X509Certificate(certificate)
    const isP256 = key.asymmetricKeyDetails?.namedCurve === "prime256v1"
    return isP256 && x509.checkPrivateKey(key) ? { pin: pinOf(x509), privateKey, certificate } : null
  } catch {
    return null
  }
}

export const format = (keys: ReadonlyArray<ClusterKey>): string =>
  keys.map(({ certificate, privateKey }) => privateKey + certificate).join("")
