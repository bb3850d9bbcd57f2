/**
 * How client commands prove their identity: with the access key in `HOLDFAST_KEY` or `HOLDFAST_KEY_FILE`, or else
 * with the cluster key that `HOLDFAST_CLUSTER_KEY_FILE` names, which gives the caller the rights of an operator.
 * Secrets are never flags, because other users of the machine could see them.
 */
import { Effect, Result } from "effect"
import type { NotProven } from "../../client/ClientErrors.ts"
import { contentOf, type Found, keyIn, notProven } from "../../client/transport/EnvironmentKey.ts"
import { trusting } from "../../client/transport/TrustRoots.ts"
import { parse } from "../../net/ClusterKey.ts"
import { pemOf } from "../../node/config/ConfigFile.ts"

export const proofsIn = (variables: Readonly<Record<string, string | undefined>>): Found => {
  const given = (name: string) => variables[name] === "" ? undefined : variables[name]
  const key = keyIn(variables)
  if (key !== null) return key
  const clusterKeyFile = given("HOLDFAST_CLUSTER_KEY_FILE")
  if (clusterKeyFile !== undefined) {
    return Effect.flatMap(textOf(clusterKeyFile), (text) => ofClusterKeys(text, clusterKeyFile))
  }
  // A node may have such files for HTTP alone, which says nothing of its clients.
  const [certFile, ownKeyFile] = [given("HOLDFAST_TLS_CERT_FILE"), given("HOLDFAST_TLS_KEY_FILE")]
  const isOperator = given("HOLDFAST_CA_FILE") !== undefined && certFile !== undefined && ownKeyFile !== undefined
  return isOperator ? ofCertificate(certFile, ownKeyFile) : Effect.succeed([])
}

/** Of an operator, where the cluster has a PKI in place of the cluster key. */
const ofCertificate = (certFile: string, keyFile: string): Found =>
  Effect.all([textOf(certFile), textOf(keyFile)]).pipe(
    Effect.flatMap(([cert, key]) => trusting({ pin: null, key: null, own: { key, cert } }))
  )

const ofClusterKeys = (text: string, place: string): Found =>
  Effect.fromResult(Result.mapBoth(parse(text), {
    onSuccess: (keys) =>
      keys.map(({ certificate, pin, privateKey }) => ({ pin, key: null, own: { key: privateKey, cert: certificate } })),
    onFailure: (why) => notProven(place, why)
  }))

const textOf = (path: string): Effect.Effect<string, NotProven> => Effect.map(contentOf(path), pemOf)
