/** `holdfast cluster-key drop-old` checks which programs would stop trusting the cluster. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { join } from "node:path"
import { freePorts } from "../support/FreePorts.ts"
import { tempDir } from "../support/TempDir.ts"
import * as KeyedNode from "./support/KeyedNode.ts"
import { holdfast } from "./support/running.ts"

const keysIn = (file: string) =>
  Effect.map(holdfast("cluster-key", "show", file), ({ stderr }) => stderr.split("\n").length)

describe("holdfast cluster-key drop-old", () => {
  it.live("drop-old keeps the old key until no access key pins it", () =>
    Effect.gen(function*() {
      const { clusterKeyFile, rpc } = yield* KeyedNode.start
      const { id } = JSON.parse(
        (yield* holdfast("key", "new", "worker", "--allow=see", "--json", `--nodes=${rpc}`)).stdout
      )
      yield* holdfast("cluster-key", "rotate", clusterKeyFile)
      // The key file itself serves as the credential.
      delete process.env["HOLDFAST_CLUSTER_KEY_FILE"]
      const drop = holdfast("cluster-key", "drop-old", clusterKeyFile, `--nodes=${rpc}`)
      const rejected = yield* drop
      assert.deepStrictEqual([rejected.code, rejected.stdout, yield* keysIn(clusterKeyFile)], [1, "", 2])
      assert.include(
        rejected.stderr,
        `these access keys pin the old cluster key and stop working without it: worker ${id}.`
      )
      process.env["HOLDFAST_CLUSTER_KEY_FILE"] = clusterKeyFile
      yield* holdfast("key", "revoke", "worker", `--nodes=${rpc}`)
      const dropped = yield* drop
      assert.deepStrictEqual([dropped.code, yield* keysIn(clusterKeyFile)], [0, 1], dropped.stderr)
    }))

  it.live("drop-old keeps the old key if no node is reachable, unless --yes is given", () =>
    Effect.gen(function*() {
      const file = join(yield* tempDir, "cluster.pem")
      const [port] = yield* freePorts(1)
      for (const does of ["new", "rotate"]) yield* holdfast("cluster-key", does, file)
      const rejected = yield* holdfast("cluster-key", "drop-old", file, `--nodes=127.0.0.1:${port}`)
      assert.deepStrictEqual([rejected.code, yield* keysIn(file)], [69, 2], rejected.stderr)
      assert.include(rejected.stderr, "--yes")
      assert.deepStrictEqual(
        [(yield* holdfast("cluster-key", "drop-old", file, "--yes")).code, yield* keysIn(file)],
        [0, 1]
      )
    }))
})
