/**
 * Replaces the cluster of a Kubernetes installation with a restored one. The order of the steps makes a failure safe:
 *
 * - No data is deleted until every volume has been exported, and the new cluster is on the first volume.
 * - Only the first volume gets a new cluster, so the clock is read once. The other nodes copy its state when they join.
 * - The journal records the token counter before any node can use it, and every later restore must start above it.
 * - A resumed restore reads the volumes to find out what remains to be done, and keeps the new cluster's data.
 */
import { Clock, Console, Effect } from "effect"
import { duration } from "../output/Format.ts"
import { warn } from "../output/Print.ts"
import { type Backup, isQuorum, newestByCluster, newestFirst } from "./Backup.ts"
import {
  type Contents,
  fail,
  type Installation,
  type NodeData,
  type Restored,
  type Size,
  type Step,
  type Volume
} from "./Installation.ts"
import type { Plan, Request } from "./Plan.ts"
import { checkAccess, inUse, requireNewTokens, requireOwnCluster } from "./RestoreChecks.ts"
import { describeState, missingClaims, type Progress, rollBack } from "./RestoreFailure.ts"
import { continues, describeAge, identify } from "./RestorePlanner.ts"

/** Returns the token counter of the running cluster. */
export const restore = Effect.fnUntraced(function*(installation: Installation, plan: Plan) {
  const progress: Progress = { isUnfinished: plan.journal.restored?.isComplete === false }
  return yield* runSteps(installation, plan, progress).pipe(
    Effect.catch(({ message }) =>
      Effect.flatMap(rollBack(installation, plan, progress), (state) => fail(`${message}\n${state}`))
    ),
    Effect.onInterrupt(() =>
      Effect.flatMap(describeState(installation, plan, progress), (state) => warn(`Interrupted. ${state}`))
    )
  )
})

const runSteps = Effect.fnUntraced(function*(installation: Installation, plan: Plan, progress: Progress) {
  const { isRunning, journal, resumed } = plan
  yield* installation.writeJournal(journal)
  if (resumed !== null && isRunning) return yield* complete(installation, plan, resumed)
  yield* Console.error("Stopping the nodes.")
  yield* installation.scale(0)
  const restored = yield* prepareVolumes(installation, plan, progress)
  yield* Console.error(`Starting ${journal.replicas} nodes.`)
  yield* installation.scale(journal.replicas)
  yield* installation.awaitReady(journal.replicas)
  return yield* complete(installation, plan, restored)
})

const prepareVolumes = Effect.fnUntraced(function*(installation: Installation, plan: Plan, progress: Progress) {
  const { journal, request, resumed, running } = plan
  const { contents, volumes } = yield* Effect.raceFirst(readVolumes(installation, plan), failOnScaleUp(installation))
  yield* requireStopped(installation)
  yield* requireExported(volumes.filter((_, at) => contents[at]!._tag === "Unreadable"), request)
  const exports = exportsOf(contents)
  const data = [...exports, ...running]
  yield* requireOwnCluster(plan, data)
  const kept = resumed === null ? [] : yield* findResumable(resumed, contents, request)
  const source = request.backup ?? kept[0] ?? (yield* newestOf(exports))
  yield* Effect.forEach(yield* checkAccess(plan, source, data), warn)
  if (resumed !== null && kept.length > 0) {
    yield* Console.error(`Keeping the cluster ${resumed.clusterId}, which an earlier attempt restored.`)
    const obsolete = volumes.filter((volume) => !kept.some(({ ordinal }) => ordinal === volume.ordinal))
    return yield* Effect.as(clear(installation, obsolete), resumed)
  }
  const first = volumes[0]!
  const restored = yield* stage(first, plan, source, exports)
  yield* requireStopped(installation)
  progress.isUnfinished = true
  yield* installation.writeJournal({ ...journal, restored })
  yield* first.activate
  return yield* Effect.as(clear(installation, volumes.slice(1)), restored)
}, Effect.scoped)

const readVolumes = Effect.fnUntraced(function*(installation: Installation, plan: Plan) {
  yield* installation.awaitStopped
  const lost = (yield* missingClaims(installation, plan)).filter(({ isTerminating }) => !isTerminating)
  if (lost.length > 0) {
    return yield* fail(
      `Claims were deleted while the nodes stopped: ${lost.map(({ name }) => name).join(", ")}. If their ` +
        "PersistentVolumes still exist, bind them to new claims with the same names."
    )
  }
  const volumes = yield* installation.mount(plan.journal)
  return { volumes, contents: yield* Effect.forEach(volumes, exportVolume) }
})

const exportVolume = Effect.fnUntraced(function*(volume: Volume) {
  const { claim } = volume
  const contents = yield* volume.export
  switch (contents._tag) {
    case "Exported": {
      const { clusterId, file, index, term } = contents.data
      yield* Console.error(`Exported ${claim} to ${file}: cluster ${clusterId}, entry ${index} of term ${term}.`)
      return contents
    }
    case "Empty":
      return yield* Effect.as(Console.error(`${claim} is empty.`), contents)
    case "Unreadable":
      return yield* Effect.as(Console.error(`${claim} cannot be exported: ${contents.reason}`), contents)
  }
})

const exportsOf = (contents: ReadonlyArray<Contents>): ReadonlyArray<NodeData> =>
  contents.flatMap((each) => each._tag === "Exported" ? [each.data] : [])

const requireExported = (unreadable: ReadonlyArray<Volume>, { discard }: Request): Step => {
  const claims = unreadable.map(({ claim }) => claim).filter((claim) => !discard.includes(claim))
  return claims.length === 0
    ? Effect.void
    : fail(`There is no export of ${claims.join(", ")}. To delete a claim's data anyway, pass its name to --discard.`)
}

/**
 * Returns the exports of the unfinished restore's cluster, newest first. That cluster or the old one may have run since
 * the failed attempt, for any length of time.
 */
const findResumable = Effect.fnUntraced(
  function*(resumed: Restored, contents: ReadonlyArray<Contents>, { grantNow }: Request) {
    const reject = (reason: string) =>
      fail(
        `The unfinished restore cannot be resumed: ${reason}. It created the cluster ${resumed.clusterId}. To start ` +
          "a new restore, add that ID to --replace."
      )
    const exports = exportsOf(contents)
    const kept = exports.filter(({ clusterId }) => clusterId === resumed.clusterId).toSorted(newestFirst)
    if (kept[0] === undefined) {
      return contents[0]?._tag === "Unreadable" ? yield* reject("its cluster may be on an unreadable volume") : kept
    }
    if (!isQuorum(kept.length, kept[0])) return yield* reject("its cluster has lost its quorum")
    const hasNewHolders = exports.some((each) => !kept.includes(each) && each.longestTtlMs > resumed.longestTtl)
    return hasNewHolders && !grantNow
      ? yield* reject("the old cluster has since granted locks with a longer TTL")
      : kept
  }
)

const stage = Effect.fnUntraced(
  function*(volume: Volume, plan: Plan, backup: Backup, exports: ReadonlyArray<NodeData>) {
    const { request, running } = plan
    const data = [...exports, ...running]
    // The nodes may have holders that are newer than the backup.
    const longestTtl = Math.max(request.longestTtl, ...[backup, ...data].map(({ longestTtlMs }) => longestTtlMs))
    const grants = request.grantNow || longestTtl === 0 ? "immediately" : `after ${duration(longestTtl)}`
    yield* Console.error(`Restoring ${backup.file} to ${volume.claim}. The new cluster will grant locks ${grants}.`)
    if (request.backup === null) {
      yield* Console.error(`Its age is ${describeAge(backup, yield* Clock.currentTimeMillis)}.`)
    }
    const later = newestByCluster(inUse(plan, exports)).filter((each) =>
      each.clusterId !== backup.clusterId || newestFirst(each, backup) < 0
    )
    const counter = yield* volume.stage(backup, { ...request, longestTtl }, later)
    yield* requireNewTokens(plan, counter.lastToken, [backup, ...data])
    return { ...counter, request: identify(request), longestTtl, isComplete: false } satisfies Restored
  }
)

const newestOf = (exports: ReadonlyArray<Backup>): Step<Backup> => {
  const [newest, ...others] = newestByCluster(exports)
  if (newest === undefined) return fail("No volume has readable data. Specify a backup instead of --from-volumes.")
  return others.length === 0
    ? Effect.succeed(newest)
    : fail("The volumes belong to different clusters. Specify one of the exported files instead of --from-volumes.")
}

const requireNoReplicas = ({ replicas }: Size): Step =>
  replicas === 0 ? Effect.void : fail(
    "The StatefulSet was scaled up during the restore. Suspend the controller that manages it, such as Argo CD or Flux."
  )

const requireStopped = (installation: Installation): Step => Effect.flatMap(installation.size, requireNoReplicas)

/** Ends a wait that can no longer succeed. A failed poll is harmless, because `requireStopped` precedes each change. */
const failOnScaleUp = (installation: Installation): Step<never> =>
  installation.size.pipe(
    Effect.matchEffect({ onFailure: () => Effect.void, onSuccess: requireNoReplicas }),
    Effect.delay("2 seconds"),
    Effect.forever
  )

const clear = Effect.fnUntraced(function*(installation: Installation, volumes: ReadonlyArray<Volume>) {
  for (const volume of volumes) yield* Effect.andThen(requireStopped(installation), volume.clear)
})

const complete = Effect.fnUntraced(function*(installation: Installation, { journal }: Plan, restored: Restored) {
  const running = yield* installation.tokenCounter
  if (!continues(running, restored)) {
    yield* Effect.andThen(installation.scale(0), installation.awaitStopped)
    return yield* fail(
      `The nodes were stopped, because they ran the cluster ${running.clusterId} at token ${running.lastToken} ` +
        `instead of ${restored.clusterId} at token ${restored.lastToken} or higher.`
    )
  }
  yield* installation.writeJournal({ ...journal, restored: { ...restored, isComplete: true } })
  return running
})
