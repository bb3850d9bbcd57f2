/** The clusters that the system tests have in common. */
import { Effect } from "effect"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import * as Cluster from "../support/Cluster.ts"
import { runIn } from "../support/Process.ts"
import { launcher } from "../support/Program.ts"
import type { Release } from "../support/Release.ts"
import { tempDir } from "../support/TempDir.ts"
import type { TestNode } from "../support/TestNode.ts"

const timeouts = (millis: number) => [`--election-millis-min=${millis}`, `--election-millis-max=${millis + 1_000}`]

/** A long election timeout keeps a busy machine from causing elections. */
export const threeNodes = (release: Release, electionMillis = 8_000) =>
  Cluster.start({ releases: [release, release, release], flags: timeouts(electionMillis) })

export const oneNode = (release: Release, ...flags: ReadonlyArray<string>) =>
  Cluster.start({ releases: [release], flags: [...timeouts(2_000), ...flags] })

/** Kills the only node, and restarts it when the effect has ended and more than the default TTL has passed. */
export const whileDown = Effect.fnUntraced(function*<A, E, R>(node: TestNode, effect: Effect.Effect<A, E, R>) {
  yield* node.kill("SIGKILL")
  const [result] = yield* Effect.all([effect, Effect.sleep("16 seconds")], { concurrency: 2 })
  yield* Effect.andThen(node.start, node.ready)
  return result
})

/** Follows the manual's recipe for TLS and authentication. The returned access key has this permission. */
export const secureNode = Effect.fnUntraced(function*(certificateFile: string, permission = "acquire:jobs/*") {
  const directory = yield* tempDir
  const [run, keyFile] = [runIn(directory), join(directory, "cluster.pem")]
  const holdfast = [process.execPath, launcher]
  yield* run(...holdfast, "cluster-key", "new", keyFile, "--host", "127.0.0.1")
  writeFileSync(certificateFile, yield* run(...holdfast, "cluster-key", "show", keyFile))
  const cluster = yield* oneNode("current", `--cluster-key-file=${keyFile}`)
  const operator = { HOLDFAST_CLUSTER_KEY_FILE: keyFile, HOLDFAST_NODES: Cluster.addressesOf(cluster.nodes).join() }
  const created = yield* runIn(directory, operator)(
    ...holdfast,
    "key",
    "new",
    "jobs",
    `--allow=${permission}`,
    "--json"
  )
  return { ...cluster, key: String(JSON.parse(created).key) }
})
