/**
 * `holdfast snapshot save`: downloads a backup from one node of a running cluster, or exports it from the data
 * directory of a stopped node, and verifies it.
 */
import { Effect, Option, Path } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { SecureRandom } from "effect/crypto"
import { verify } from "../../node/backup/Backup.ts"
import * as Export from "../../node/backup/Export.ts"
import { writeAtomically } from "../AtomicFile.ts"
import { UsageError } from "../CommandErrors.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { size } from "../output/Format.ts"
import { show, warn } from "../output/Print.ts"
import { withAdminClient } from "../requests/AdminClientSetup.ts"

const flags = {
  nodes: nodesFlag,
  dataDir: Flag.String("data-dir").pipe(
    Flag.withDescription("Read the data directory of a stopped node instead, without changing it"),
    Flag.withMetavar("directory"),
    Flag.optional
  ),
  json: jsonFlag,
  file: Argument.String("file").pipe(Argument.withDescription("The file to create; it must not exist"))
}

export const save = Command.make(
  "save",
  flags,
  Effect.fnUntraced(function*({ dataDir, file, json, nodes }) {
    if (Option.isSome(dataDir) && Option.isSome(nodes)) {
      return yield* new UsageError({ message: "use either --data-dir or --nodes" })
    }
    const saved = Option.isSome(dataDir) ? yield* fromDirectory(dataDir.value, file) : yield* fromCluster(nodes, file)
    const { bytes, index, nodeId } = saved
    const text = `Saved a snapshot of ${nodeId} at entry ${index} to ${file} (${size(bytes)}).`
    yield* show(json, { file, ...saved }, text)
  })
).pipe(Command.withDescription("Save a snapshot of a node to a file"))

const fromCluster = (nodes: Option.Option<string>, file: string) =>
  withAdminClient(nodes, (client) =>
    Effect.gen(function*() {
      const { leaderId, nodeId } = yield* client.status
      // A backup is needed most when there is no leader, so warn instead of failing.
      if (leaderId === null) {
        yield* warn(`${nodeId} has no leader; its snapshot may lack entries that other nodes have committed`)
      }
      const { bytes, snapshot: { index } } = yield* writeAtomically(file, client.downloadSnapshot, verify)
      return { nodeId, index, bytes }
    }))

const fromDirectory = Effect.fnUntraced(
  function*(dataDir: string, file: string) {
    const { contents, nodeId, unconfirmed } = yield* Export.fromDataDirectory(dataDir, (yield* Path.Path).dirname(file))
    const { bytes, snapshot: { index } } = yield* writeAtomically(file, contents, verify)
    if (unconfirmed !== null) yield* warn(describe(unconfirmed))
    return { nodeId, index, bytes, ...unconfirmed && { unconfirmed } }
  },
  Effect.scoped,
  Effect.provide(SecureRandom.layerWebCrypto)
)

const describe = ({ commands, fromIndex, toIndex }: Export.Unconfirmed): string => {
  const range = fromIndex === toIndex ? `entry ${fromIndex}` : `entries ${fromIndex} to ${toIndex}`
  const counts = Object.entries(commands).map(([name, count]) => `${count} ${name}`)
  return `the backup includes ${range}, which may never have been committed (${counts.join(", ") || "no commands"})`
}
