/**
 * The settings for operator-supplied certificates, the dependencies between them, and the rule that a node
 * without credentials stays on loopback.
 */
import type { CertificateFiles } from "../transport/keys/OperatorCertificate.ts"
import type { AuthorityFiles } from "../transport/keys/PkiPeerAuthentication.ts"
import type { Values } from "./Settings.ts"
import type { Key, ParsedSettings } from "./SettingsReader.ts"
import { isLoopback } from "./Warnings.ts"

export interface Tls {
  /** The certificate presented to HTTP clients. */
  readonly certificate: CertificateFiles | null
  /** The CA that authenticates peers, instead of a cluster key. */
  readonly authority: AuthorityFiles | null
  /** Who may send access keys over plain HTTP. */
  readonly plainHttp: "loopback" | "proxied" | "strict"
}

export const noTls: Tls = { certificate: null, authority: null, plainHttp: "loopback" }

export const tlsOf = (values: Values): Tls => {
  const { operatorNames, peerNames, plainHttp, tlsCaFile, tlsCertFile, tlsKeyFile, tlsMinVersion } = values
  const isComplete = tlsCertFile !== null && tlsKeyFile !== null
  const certificate = isComplete ? { certFile: tlsCertFile, keyFile: tlsKeyFile, minVersion: tlsMinVersion } : null
  const authority = certificate === null || tlsCaFile === null || peerNames === null
    ? null
    : { ...certificate, caFile: tlsCaFile, peerNames, operatorNames: operatorNames ?? [] }
  return { certificate, authority, plainHttp }
}

/** In each pair, the first setting requires the second. */
const needs: ReadonlyArray<readonly [Key, Key]> = [
  ["tlsCertFile", "tlsKeyFile"],
  ["tlsKeyFile", "tlsCertFile"],
  ["tlsMinVersion", "tlsCertFile"],
  ["tlsCaFile", "tlsCertFile"],
  // A CA may issue certificates for other purposes too, and their holders must not be accepted as peers.
  ["tlsCaFile", "peerNames"],
  ["peerNames", "tlsCaFile"],
  ["operatorNames", "tlsCaFile"]
]

export const checkTls = ({ describe, isGiven, values }: ParsedSettings): ReadonlyArray<string> => [
  ...needs.flatMap(([given, needed]) =>
    isGiven(given) && !isGiven(needed)
      ? [`${given} ${describe(given, values[given])}, so ${needed} must be set too`]
      : []
  ),
  ...(isGiven("tlsCaFile") && isGiven("clusterKeyFile")
    ? [`tlsCaFile ${describe("tlsCaFile", null)}, but replaces clusterKeyFile: set only one of them`]
    : [])
]

/** A node that can authenticate neither its peers nor its clients listens on the network only on request. */
export const checkExposure = ({ describe, values }: ParsedSettings): ReadonlyArray<string> => {
  const { clusterKeyFile, host, insecure, tlsCaFile } = values
  if (host === null || isLoopback(host) || insecure || clusterKeyFile !== null || tlsCaFile !== null) return []
  return [
    `host ${describe("host", host)}, so anyone who can reach this node could use its locks and read its data. ` +
    "Set clusterKeyFile (--cluster-key-file, HOLDFAST_CLUSTER_KEY_FILE) to a file from `holdfast cluster-key new`, " +
    "after which every client needs a key, or allow it with --insecure or HOLDFAST_INSECURE=true"
  ]
}
