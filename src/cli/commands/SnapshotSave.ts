/**
 * `holdfast snapshot save`: writes a backup of one node of the running cluster to a file, and verifies it.
 */
import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import { verify } from "../../node/backup/Backup.ts"
import { writeWhole } from "../AtomicFile.ts"
import { jsonFlag, nodesFlag } from "../flags/NodesFlag.ts"
import { size } from "../output/Format.ts"
import { show, warn } from "../output/Print.ts"
import { ask } from "../requests/AdminRequests.ts"

const flags = {
  nodes: nodesFlag,
  json: jsonFlag,
  file: Argument.String("file").pipe(Argument.withDescription("The file to write, which must not be there yet"))
}

export const save = Command.make(
  "save",
  flags,
  ({ file, json, nodes }) =>
    ask(nodes, (client) =>
      Effect.gen(function*() {
        const { leaderId, nodeId } = yield* client.status
        // Without a leader a backup is needed most, so it is made all the same, with a warning.
        if (leaderId === null) {
          yield* warn(`${nodeId} knows of no leader; its snapshot may lack what the others have decided since`)
        }
        const { bytes, snapshot: { index } } = yield* writeWhole(file, client.downloadSnapshot, verify)
        const text = `${file} is a snapshot of ${nodeId} at entry ${index}, ${size(bytes)} long.`
        yield* show(json, { file, nodeId, index, bytes }, text)
      }))
).pipe(Command.withDescription("Take a snapshot of a node and write it to a file"))
