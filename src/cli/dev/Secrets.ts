/**
 * The secrets of a secure cluster on this machine: its cluster key, and the access key of its administrator. Each is
 * made once and stored beside the data of the nodes, so a secure cluster is secure again at its next start.
 */
import { Effect, FileSystem, Path, Result, Stream } from "effect"
import { Buffer } from "node:buffer"
import { hashOf, parse } from "../../access/AccessKey.ts"
import { idOf } from "../../access/AccessState.ts"
import { makeApiClient } from "../../client/transport/HttpOperations.ts"
import { format } from "../../net/ClusterKey.ts"
import { formatAddress } from "../../node/config/Peers.ts"
import { writeWhole } from "../AtomicFile.ts"
import { newKey } from "../NewKey.ts"
import type { PlannedNode } from "./ClusterPlan.ts"
import { DevFailed } from "./DevFailed.ts"

export const clusterKeyFileIn = (dataDir: string): string => `${dataDir}/cluster.pem`

/** Makes the cluster key if it is missing. */
export const makeClusterKey = Effect.fnUntraced(function*(dataDir: string) {
  const fs = yield* FileSystem.FileSystem
  const file = clusterKeyFileIn(dataDir)
  if (!(yield* fs.exists(file))) yield* write(file, format([newKey(["localhost", "127.0.0.1"])]))
  // The folder is often in a project, and `git add .` would take the keys along.
  const ignored = `${dataDir}/.gitignore`
  if (!(yield* fs.exists(ignored))) yield* write(ignored, "/cluster.pem\n/admin.key\n")
})

/** The file with a valid key of the administrator: the existing one, or a new one. */
export const adminKeyFile = Effect.fnUntraced(function*(dataDir: string, { config: { host, httpPort } }: PlannedNode) {
  const fs = yield* FileSystem.FileSystem
  const file = (yield* Path.Path).resolve(dataDir, "admin.key")
  const { access } = yield* makeApiClient(`https://${formatAddress({ host, port: httpPort })}`)
  const id = Result.match(parse(yield* Effect.orElseSucceed(fs.readFileString(file), () => "")), {
    onFailure: () => null,
    onSuccess: (key) => idOf({ hash: hashOf(key) })
  })
  const { accounts } = yield* access.accounts()
  if (accounts.some(({ keys }) => keys.some((key) => key.id === id))) return file
  const { key } = yield* access.makeKey({ payload: { account: "admin", may: ["admin"] } })
  yield* Effect.ignore(fs.remove(file))
  yield* write(file, `${key}\n`)
  return file
}, Effect.mapError((error) => new DevFailed({ message: `cannot make the key of an administrator: ${error.message}` })))

const write = (file: string, text: string) => writeWhole(file, Stream.make(Buffer.from(text)), () => Effect.void)
