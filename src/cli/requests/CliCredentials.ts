/**
 * Loads the credentials of client commands: the access key in `HOLDFAST_KEY` or `HOLDFAST_KEY_FILE`, or else the
 * cluster key in `HOLDFAST_CLUSTER_KEY_FILE`, which grants operator permissions. Secrets are never passed as flags,
 * because other users of the machine could see them.
 */
import { Effect, Result } from "effect"
import {
  credentialsError,
  type CredentialsLookup,
  keyFromEnv,
  readKeyText
} from "../../client/transport/AccessKeyFromEnv.ts"
import { unverifiedWarning, withTrustRoots } from "../../client/transport/TrustRoots.ts"
import { parse } from "../../net/ClusterKeyFile.ts"
import { warn } from "../output/Print.ts"

export const credentialsFromEnv = (variables: Readonly<Record<string, string | undefined>>): CredentialsLookup => {
  const given = (name: string) => variables[name] === "" ? undefined : variables[name]
  const key = keyFromEnv(variables)
  if (key !== null) return key
  const clusterKeyFile = given("HOLDFAST_CLUSTER_KEY_FILE")
  if (clusterKeyFile !== undefined) {
    return Effect.flatMap(readKeyText(clusterKeyFile), (text) => fromClusterKeys(text, clusterKeyFile))
  }
  // Without a CA file, these variables may just name a node's HTTPS certificate, which is not a client credential.
  const [certFile, ownKeyFile] = [given("HOLDFAST_TLS_CERT_FILE"), given("HOLDFAST_TLS_KEY_FILE")]
  const isOperator = given("HOLDFAST_CA_FILE") !== undefined && certFile !== undefined && ownKeyFile !== undefined
  if (isOperator) return fromCertificate(certFile, ownKeyFile)
  let mustWarn = given("HOLDFAST_CA_FILE") !== undefined
  return Effect.gen(function*() {
    const isFirst = mustWarn
    mustWarn = false
    if (isFirst) yield* warn(unverifiedWarning)
    return []
  })
}

/** Loads an operator's client certificate, for a cluster that uses a PKI instead of a cluster key. */
const fromCertificate = (certFile: string, keyFile: string): CredentialsLookup =>
  Effect.all([readKeyText(certFile), readKeyText(keyFile)]).pipe(
    Effect.flatMap(([cert, key]) => withTrustRoots({ pin: null, key: null, own: { key, cert } }))
  )

const fromClusterKeys = (text: string, source: string): CredentialsLookup =>
  Effect.fromResult(Result.mapBoth(parse(text), {
    onSuccess: (keys) =>
      keys.map(({ certificate, pin, privateKey }) => ({ pin, key: null, own: { key: privateKey, cert: certificate } })),
    onFailure: (why) => credentialsError(source, why)
  }))
