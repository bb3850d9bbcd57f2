/**
 * Starts a node. A node whose data is corrupt starts on a new store instead, and asks to be admitted as after the loss
 * of its disk. The corrupt data is set aside only when a leader has committed the admission. A learner
 * counts toward no quorum, so that never happens while a majority is corrupt.
 */
import { Clock, Effect, Exit, Scope } from "effect"
import { copyFileSync } from "node:fs"
import { mayJoin, NodeConfig } from "../config/NodeConfig.ts"
import { StartupCorruption } from "../node/integrity/Corruptions.ts"
import type { RaftNode } from "../node/RaftNode.ts"
import * as IssuerKeysFile from "../server/identity/IssuerKeysFile.ts"
import * as DataDirectory from "../storage/log/DataDirectory.ts"
import { attempt } from "../storage/log/LogErrors.ts"
import * as RejoinDirectory from "../storage/log/RejoinDirectory.ts"
import { LogStoreError } from "../storage/LogStore.ts"
import { SnapshotStoreError } from "../storage/SnapshotStore.ts"

type Node = Pick<RaftNode["Service"], "isAdmitted" | "join">
type StoreError = LogStoreError | SnapshotStoreError

/** Returns when a node is listening. The result's `join` lasts until the node fails, across the restart of a rejoin. */
export const start = Effect.fnUntraced(function*<E, R>(build: Effect.Effect<Node, E, R>) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const config = yield* NodeConfig
  if (config.peers.size === 1) return yield* Effect.mapError(Scope.provide(build, scope), withRestoreAdvice)
  if (!mayJoin(config)) return yield* Scope.provide(build, scope)
  const started = yield* unlessCorrupt(build, scope)
  return isCorruption(started) ? yield* rejoin(build, scope, started) : started
})

const isCorruption = (error: unknown): error is StoreError =>
  (error instanceof LogStoreError || error instanceof SnapshotStoreError) && error.reason === "corrupt"

/** The stores advise a corrupt node to rejoin, which is impossible without peers. */
const withRestoreAdvice = <E>(error: E): E | LogStoreError =>
  isCorruption(error) && error.problem !== undefined
    ? new LogStoreError({ reason: "corrupt", message: `${error.problem}. ${restoreAdvice}.` })
    : error

const restoreAdvice = "This node has no peers from which to fetch its data. Restore the directory from a copy made " +
  "after the node last stopped, or restore a backup into a new directory with `holdfast snapshot restore`. If the " +
  "cluster has other members, list them in peers instead"

/** Returns the node, or the corruption that has made two attempts fail. A failed read can look like corruption once. */
const unlessCorrupt = <E, R>(build: Effect.Effect<Node, E, R>, scope: Scope.Scope) =>
  Scope.fork(scope).pipe(
    Effect.flatMap((own) => Effect.onError(Scope.provide(build, own), () => Scope.close(own, Exit.void))),
    Effect.retry({ times: 1, while: (error) => isCorruption(error) }),
    Effect.catch((error) => isCorruption(error) ? Effect.succeed<StoreError>(error) : Effect.fail(error))
  )

const rejoin = Effect.fnUntraced(function*<E, R>(
  build: Effect.Effect<Node, E, R>,
  scope: Scope.Scope,
  error: StoreError
) {
  const config = yield* NodeConfig
  const { dataDir } = config
  const store = error._tag === "LogStoreError" ? "log" : "snapshot"
  const lockScope = yield* Scope.fork(scope)
  yield* Scope.provide(DataDirectory.acquire(dataDir), lockScope)
  const nodeScope = yield* Scope.fork(lockScope)
  const onNewStore = unlessCorrupt(build, nodeScope).pipe(
    Effect.provideService(NodeConfig, { ...config, joins: true, dataDir: RejoinDirectory.pathIn(dataDir) }),
    Effect.provideService(StartupCorruption, { store, hasRejoined: false })
  )
  const withTime = <A>(run: (dataDir: string, nowMillis: number) => A) =>
    Effect.flatMap(Clock.currentTimeMillis, (nowMillis) => attempt(dataDir, () => run(dataDir, nowMillis)))
  let applicant = yield* Effect.andThen(prepare(dataDir, error), onNewStore)
  while (isCorruption(applicant)) {
    yield* withTime(RejoinDirectory.abandon)
    applicant = yield* Effect.andThen(prepare(dataDir, applicant), onNewStore)
  }
  const admitted = Effect.raceFirst(
    applicant.join,
    Effect.repeat(Effect.sleep(pollMillis), { until: applicant.isAdmitted })
  )
  const join = Effect.gen(function*() {
    yield* admitted
    // The files of an open store cannot move.
    yield* Scope.close(nodeScope, Exit.void)
    const aside = yield* withTime(RejoinDirectory.adopt)
    yield* Scope.close(lockScope, Exit.void)
    yield* Effect.annotateLogs(Effect.logWarning("rejoined, and set the corrupt data aside; check the disk"), { aside })
    const restarted = Effect.provideService(build, StartupCorruption, { store, hasRejoined: true })
    return yield* (yield* Scope.provide(restarted, scope)).join
  })
  return { join }
})

const pollMillis = 50
const dayMillis = 86_400_000

/** Creates the directory of the new store, unless this disk keeps corrupting data. */
const prepare = Effect.fnUntraced(function*(dataDir: string, { message, problem }: StoreError) {
  const reason = problem ?? message
  const nowMillis = yield* Clock.currentTimeMillis
  const count = yield* attempt(dataDir, () => RejoinDirectory.countBetween(dataDir, nowMillis - dayMillis, nowMillis))
  if (count >= RejoinDirectory.copiesMax) {
    const limit = `The node has already rejoined ${count} times in 24 hours, so replace its disk.`
    return yield* new LogStoreError({ reason: "corrupt", message: `${reason}. ${limit}` })
  }
  const found = Effect.logError("found corrupt data at startup; asking to rejoin as a new member")
  yield* Effect.annotateLogs(found, { reason })
  const directory = RejoinDirectory.pathIn(dataDir)
  yield* attempt(dataDir, () => DataDirectory.make(directory))
  // The issuers may be down. If there is no such file, the node downloads the keys.
  const keys = () => copyFileSync(IssuerKeysFile.pathIn(dataDir), IssuerKeysFile.pathIn(directory))
  yield* Effect.ignore(attempt(dataDir, keys))
})
