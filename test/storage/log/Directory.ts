/**
 * Opens log stores in a directory.
 */
import { Context, Effect, Layer, type Scope } from "effect"
import { SecureRandom } from "effect/crypto"
import { randomBytes } from "node:crypto"
import { crc32 } from "node:zlib"
import type { NodeId } from "../../../src/raft/Membership.ts"
import * as LogStoreSqlite from "../../../src/storage/log/LogStoreSqlite.ts"
import * as LogThread from "../../../src/storage/log/LogThread.ts"
import { makeHandler } from "../../../src/storage/log/thread/RequestHandler.ts"
import { findCorruption } from "../../../src/storage/log/verifier/OpenLogCheck.ts"
import type { Verify } from "../../../src/storage/log/verifier/Verifier.ts"
import { LogStore, type LogStoreError } from "../../../src/storage/LogStore.ts"

const verify: Verify = (expected) => Effect.sync(() => findCorruption(expected))

/** A store's ID sets the time of its first checkpoint. These IDs keep the writes of a small log in its -wal file. */
const storeIdBytes = (size: number): Uint8Array => {
  const bytes = randomBytes(size)
  return crc32(bytes.toString("hex")) < 2 ** 31 ? bytes : storeIdBytes(size)
}

/** Opens a store. By default, the code of its threads runs on the test's thread, where mocks can reach it. */
export const openSqlite = (
  dataDir: string,
  nodeId: NodeId,
  startThread: LogThread.Start = makeHandler
): Effect.Effect<LogStore["Service"], LogStoreError, Scope.Scope> =>
  LogStoreSqlite.layer({ dataDir, nodeId, startThread, ...startThread === makeHandler ? { verify } : null }).pipe(
    Layer.provide(Layer.succeed(SecureRandom.SecureRandom, SecureRandom.make(storeIdBytes))),
    Layer.build,
    Effect.map(Context.get(LogStore))
  )

/** Opens a store with real threads. */
export const openWithWorker = (dataDir: string, nodeId: NodeId) => openSqlite(dataDir, nodeId, LogThread.startWorker)
