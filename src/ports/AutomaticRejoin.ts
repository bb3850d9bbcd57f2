/**
 * Starts a node. With `--join`, a node whose data is corrupt starts on a new store instead, and asks to be admitted as
 * after the loss of its disk. The corrupt data is set aside only when a leader has committed the admission. A learner
 * counts toward no quorum, so that never happens while a majority is corrupt.
 */
import { Clock, Effect, Exit, Scope } from "effect"
import { copyFile } from "node:fs/promises"
import { NodeConfig } from "../config/NodeConfig.ts"
import { StartupCorruption } from "../node/integrity/Corruptions.ts"
import type { RaftNode } from "../node/RaftNode.ts"
import * as IssuerKeysFile from "../server/identity/IssuerKeysFile.ts"
import * as DataDirectory from "../storage/log/DataDirectory.ts"
import { attempt } from "../storage/log/LogErrors.ts"
import * as RejoinDirectory from "../storage/log/RejoinDirectory.ts"
import { LogStoreError } from "../storage/LogStore.ts"
import { SnapshotStoreError } from "../storage/SnapshotStore.ts"

type Node = Pick<RaftNode["Service"], "isAdmitted" | "join">

/** Returns when a node is listening. The result's `join` lasts until the node fails, across the restart of a rejoin. */
export const start = Effect.fnUntraced(function*<E, R>(build: Effect.Effect<Node, E, R>) {
  const { joins } = yield* NodeConfig
  const scope = yield* Scope.fork(yield* Effect.scope)
  const buildOrClose = Effect.flatMap(
    Scope.fork(scope),
    (own) => Effect.onError(Scope.provide(build, own), (cause) => Scope.close(own, Exit.failCause(cause)))
  )
  // The log store confirms corruption by a second read. A snapshot must show it twice too.
  const confirmed = Effect.retry(buildOrClose, {
    times: 1,
    while: (error) => joins && isCorruption(error) && error._tag === "SnapshotStoreError"
  })
  return yield* Effect.catchIf(
    confirmed,
    (error): error is E & StoreError => joins && isCorruption(error),
    (error) => rejoin(build, scope, error)
  )
})

type StoreError = LogStoreError | SnapshotStoreError

const isCorruption = (error: unknown): error is StoreError =>
  (error instanceof LogStoreError || error instanceof SnapshotStoreError) && error.reason === "corrupt"

const rejoin = Effect.fnUntraced(
  function*<E, R>(build: Effect.Effect<Node, E, R>, scope: Scope.Scope, error: StoreError) {
    const config = yield* NodeConfig
    const { dataDir } = config
    const store = error._tag === "LogStoreError" ? "log" : "snapshot"
    const lockScope = yield* Scope.fork(scope)
    yield* Scope.provide(DataDirectory.acquire(dataDir), lockScope)
    yield* prepare(dataDir, error)
    const nodeScope = yield* Scope.fork(lockScope)
    const applicant = yield* build.pipe(
      Effect.provideService(NodeConfig, { ...config, dataDir: RejoinDirectory.pathIn(dataDir) }),
      Effect.provideService(StartupCorruption, { store, hasRejoined: false }),
      Scope.provide(nodeScope)
    )
    const admitted = Effect.repeat(Effect.sleep(pollMillis), { until: applicant.isAdmitted })
    const join = Effect.gen(function*() {
      yield* Effect.raceFirst(applicant.join, admitted)
      // The files of an open store cannot move.
      yield* Scope.close(nodeScope, Exit.void)
      const nowMillis = yield* Clock.currentTimeMillis
      const aside = yield* attempt(dataDir, () => RejoinDirectory.adopt(dataDir, nowMillis))
      yield* Scope.close(lockScope, Exit.void)
      yield* Effect.annotateLogs(Effect.logWarning("rejoined, and set the corrupt data aside; check the disk"), {
        aside
      })
      const node = yield* Scope.provide(
        Effect.provideService(build, StartupCorruption, { store, hasRejoined: true }),
        scope
      )
      return yield* node.join
    })
    return { join }
  }
)

const pollMillis = 50
const dayMillis = 86_400_000

/** Creates the directory of the new store, unless this disk keeps corrupting data. */
const prepare = Effect.fnUntraced(function*(dataDir: string, { message }: StoreError) {
  const nowMillis = yield* Clock.currentTimeMillis
  const count = yield* attempt(dataDir, () => RejoinDirectory.countBetween(dataDir, nowMillis - dayMillis, nowMillis))
  if (count >= RejoinDirectory.copiesMax) {
    const limit = `The node has already rejoined ${count} times in 24 hours, so replace its disk.`
    return yield* new LogStoreError({ reason: "corrupt", message: `${message} ${limit}` })
  }
  const found = Effect.logError("found corrupt data at startup; asking to rejoin as a new member")
  // The first sentence names the problem. The second is advice for a node that cannot start.
  yield* Effect.annotateLogs(found, { reason: message.replace(/\. Restore .*/s, "") })
  const directory = RejoinDirectory.pathIn(dataDir)
  yield* attempt(dataDir, () => DataDirectory.make(directory))
  // The issuers may be down. If there is no such file, the node downloads the keys.
  const keys = () => copyFile(IssuerKeysFile.pathIn(dataDir), IssuerKeysFile.pathIn(directory))
  yield* Effect.ignore(Effect.tryPromise(keys))
})
