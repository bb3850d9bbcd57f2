/**
 * `holdfast snapshot save`: downloads a backup from one node of a running cluster, and verifies it.
 */
import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import { verify } from "../../node/backup/Backup.ts"
import { writeAtomically } from "../AtomicFile.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { size } from "../output/Format.ts"
import { show, warn } from "../output/Print.ts"
import { withAdminClient } from "../requests/AdminClientSetup.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  file: Argument.String("file").pipe(Argument.withDescription("The file to create; it must not exist"))
}

export const save = Command.make(
  "save",
  flags,
  ({ file, json, nodes }) =>
    withAdminClient(nodes, (client) =>
      Effect.gen(function*() {
        const { leaderId, nodeId } = yield* client.status
        // A backup is needed most when there is no leader, so warn instead of failing.
        if (leaderId === null) {
          yield* warn(`${nodeId} has no leader; its snapshot may lack entries that other nodes have committed`)
        }
        const { bytes, snapshot: { index } } = yield* writeAtomically(file, client.downloadSnapshot, verify)
        const text = `Saved a snapshot of ${nodeId} at entry ${index} to ${file} (${size(bytes)}).`
        yield* show(json, { file, nodeId, index, bytes }, text)
      }))
).pipe(Command.withDescription("Save a snapshot of a node to a file"))
