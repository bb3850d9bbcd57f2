/**
 * The secrets of a secure local cluster: the cluster key and the admin access key. Both are created once and stored in
 * the data directory, so the cluster remains secure when it is restarted.
 */
import { Effect, FileSystem, Path, Result, Stream } from "effect"
import { Buffer } from "node:buffer"
import { hashOf, parse } from "../../access/AccessKeyFormat.ts"
import { idOf } from "../../access/AccessState.ts"
import { makeApiClient } from "../../client/transport/HttpOperations.ts"
import { formatAddress } from "../../config/PeerList.ts"
import { format } from "../../net/ClusterKeyFile.ts"
import { writeAtomically } from "../AtomicFile.ts"
import { newKey } from "../ClusterKeyGenerator.ts"
import { DevFailed } from "./DevFailed.ts"
import type { PlannedNode } from "./NodeArguments.ts"

export const clusterKeyFileIn = (dataDir: string): string => `${dataDir}/cluster.pem`

/** Creates the cluster key if it is missing. */
export const makeClusterKey = Effect.fnUntraced(function*(dataDir: string) {
  const fs = yield* FileSystem.FileSystem
  const file = clusterKeyFileIn(dataDir)
  if (!(yield* fs.exists(file))) yield* write(file, format([newKey(["localhost", "127.0.0.1"])]))
  // The directory is often inside a project, where `git add .` would pick up the keys.
  const ignored = `${dataDir}/.gitignore`
  if (!(yield* fs.exists(ignored))) yield* write(ignored, "/cluster.pem\n/admin.key\n")
})

/** Returns the path of the admin key file. Creates a new admin key first if the file has no valid key. */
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
}, Effect.mapError((error) => new DevFailed({ message: `cannot create the admin key: ${error.message}` })))

const write = (file: string, text: string) => writeAtomically(file, Stream.make(Buffer.from(text)), () => Effect.void)
