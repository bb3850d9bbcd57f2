/** The pin of a certificate, which identifies a cluster key. */
import { hash, type X509Certificate } from "node:crypto"

/**
 * SHA-256 of the public key in this certificate, in hex. `curl --pinnedpubkey` uses the same hash in another
 * notation. A matching pin authenticates a peer only after the peer has proved that it holds the private key.
 */
export const pinOf = ({ publicKey }: X509Certificate): string =>
  hash("sha256", publicKey.export({ type: "spki", format: "der" }), "hex")
