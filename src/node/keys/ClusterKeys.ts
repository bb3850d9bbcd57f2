/**
 * The cluster keys of this node, for all its ports: one file, and one reader.
 */
import { Context, Effect, Layer } from "effect"
import type { ClusterKey } from "../../net/ClusterKey.ts"
import type { TransportError } from "../Transport.ts"
import { type AuthorityFiles, authorityFiles } from "./Authority.ts"
import { keyFile } from "./KeyFile.ts"
import { watch } from "./Watched.ts"

/** The present keys, the newest first; null if the node has none. */
export class ClusterKeys
  extends Context.Service<ClusterKeys, Effect.Effect<ReadonlyArray<ClusterKey>> | null>()("node/keys/ClusterKeys")
{
  /** For a node without a cluster key. */
  static readonly layerNone: Layer.Layer<ClusterKeys> = Layer.succeed(ClusterKeys, null)
}

/** Fails if the files cannot be used. */
export const layer = (
  clusterKeyFile: string | null,
  authority: AuthorityFiles | null
): Layer.Layer<ClusterKeys, TransportError> => {
  const files = authority === null
    ? clusterKeyFile === null ? null : keyFile(clusterKeyFile)
    : authorityFiles(authority)
  return files === null ? ClusterKeys.layerNone : Layer.effect(ClusterKeys, Effect.map(watch(files), Effect.sync))
}
