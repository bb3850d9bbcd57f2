/**
 * Provides the node's cluster keys to all of its ports, from one watched file. If the file later becomes unusable, the
 * node logs a warning and keeps the previous keys.
 */
import { Context, Effect, Layer, Result } from "effect"
import { type ClusterKey, parse } from "../../net/ClusterKeyFile.ts"
import { TransportError } from "../Transport.ts"
import { type AuthorityFiles, authorityFiles } from "./PkiPeerAuthentication.ts"
import { type KeyFileServices, type Options, watch } from "./WatchedKeyFiles.ts"

/** The node's current cluster keys, newest first; null if no key is configured. */
export class ClusterKeys
  extends Context.Service<ClusterKeys, Effect.Effect<ReadonlyArray<ClusterKey>> | null>()("node/keys/ClusterKeys")
{
  /** The layer for a node without a cluster key. */
  static readonly layerNone: Layer.Layer<ClusterKeys> = Layer.succeed(ClusterKeys, null)
}

/** Loads the cluster key or CA files and reloads them on change. Fails if the files are unusable at startup. */
export const layer = (
  clusterKeyFile: string | null,
  authority: AuthorityFiles | null
): Layer.Layer<ClusterKeys, TransportError, KeyFileServices> => {
  const files = authority === null
    ? clusterKeyFile === null ? null : keyFile(clusterKeyFile)
    : authorityFiles(authority)
  return files === null ? ClusterKeys.layerNone : Layer.effect(ClusterKeys, Effect.map(watch(files), Effect.sync))
}

export const keyFile = (path: string): Options<ReadonlyArray<ClusterKey>> => ({
  what: "cluster-key",
  files: [{ name: "the cluster key file", path }],
  parse: (text = "") =>
    Result.mapError(
      parse(text),
      (reason) => new TransportError({ message: `the cluster key file ${path} ${reason}` })
    ),
  refused: Effect.logWarning("Cannot use the new cluster key file; keeping the previous keys")
})
