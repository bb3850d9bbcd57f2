/**
 * Peer authentication with the operator's own PKI instead of a cluster key. Each node has its own certificate. A peer
 * must present a certificate from the same CA, with a name that the settings allow. Validity dates and chains are
 * verified as usual.
 */
import { Effect, Result } from "effect"
import type { Authority, ClusterKey } from "../../net/ClusterKeyFile.ts"
import { pinOf } from "../../net/Pin.ts"
import { TransportError } from "../Transport.ts"
import { firstExpiry } from "./CertificateExpiry.ts"
import { type CertificateFiles, certificatesIn, parse } from "./OperatorCertificate.ts"
import type { Options } from "./WatchedKeyFiles.ts"

export interface AuthorityFiles extends CertificateFiles, Omit<Authority, "certificates"> {
  readonly caFile: string
}

/** Yields one key per CA certificate, so that the CA can be rotated in two steps, like a cluster key. */
export const authorityFiles = (
  { caFile, certFile, keyFile, operatorNames, peerNames }: AuthorityFiles
): Options<ReadonlyArray<ClusterKey>> => ({
  what: "authority",
  files: [
    { name: "the CA file", path: caFile },
    { name: "the certificate file", path: certFile },
    { name: "the key file", path: keyFile }
  ],
  parse: (certificates = "", chain = "", privateKey = "") => {
    const authorities = certificatesIn(certificates)
    if (authorities.length === 0 || authorities.length > authoritiesMax) {
      const message = `the CA file ${caFile} must contain 1 to ${authoritiesMax} complete PEM certificates`
      return Result.fail(new TransportError({ message }))
    }
    const authority = { certificates, operatorNames, peerNames }
    return Result.mapBoth(parse(chain, privateKey), {
      onSuccess: () => authorities.map((ca) => ({ pin: pinOf(ca), privateKey, certificate: chain, authority })),
      onFailure: (reason) =>
        new TransportError({ message: `the certificate ${certFile} and its key ${keyFile}: ${reason}` })
    })
  },
  expiry: ([key]) => firstExpiry(certificatesIn(key!.authority!.certificates)),
  refused: Effect.logWarning("Cannot use the new peer certificates; keeping the previous ones")
})

const authoritiesMax = 8
