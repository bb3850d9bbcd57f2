/**
 * A real node with a cluster key. `HOLDFAST_CLUSTER_KEY_FILE` points to that key until the scope closes.
 */
import { Effect } from "effect"
import { join } from "node:path"
import { ReloadRequested } from "../../../src/transport/keys/WatchedKeyFiles.ts"
import { tempDir } from "../../support/TempDir.ts"
import * as RealNode from "./RealNode.ts"
import { holdfast } from "./running.ts"

export const start = Effect.gen(function*() {
  const clusterKeyFile = join(yield* tempDir, "cluster.pem")
  yield* holdfast("cluster-key", "new", clusterKeyFile)
  // By default the node would reload the file only every ten seconds.
  const { rpc } = yield* Effect.provideService(
    RealNode.start(yield* tempDir, { clusterKeyFile }),
    ReloadRequested,
    Effect.sleep("2 seconds")
  )
  process.env["HOLDFAST_CLUSTER_KEY_FILE"] = clusterKeyFile
  yield* Effect.addFinalizer(() => Effect.sync(() => void delete process.env["HOLDFAST_CLUSTER_KEY_FILE"]))
  return { clusterKeyFile, rpc }
})
