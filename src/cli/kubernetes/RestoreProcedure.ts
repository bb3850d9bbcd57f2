/**
 * Replaces the cluster of a Kubernetes installation with a restored one. The order of the steps makes a failure safe:
 *
 * - No data is deleted until every volume has been exported, and the new cluster is on the first volume.
 * - The journal records a range of tokens before any node can issue them, and every later restore starts above it.
 * - A resumed restore reads the volumes to find out what remains to be done, and keeps the new cluster's data.
 */
import { Console, Effect } from "effect"
import { duration } from "../output/Format.ts"
import {
  type Backup,
  type Contents,
  type Installation,
  type Journal,
  replicasMin,
  RestoreStopped,
  type Step,
  type TokenCounter,
  type Volume
} from "./Installation.ts"

export interface Request {
  /** Null selects the volume with the newest data. */
  readonly backup: Backup | null
  /** The ID of a restored cluster that may be deleted. */
  readonly replace: string | null
  /** The claims whose data may be deleted even if it cannot be exported. */
  readonly discard: ReadonlyArray<string>
  readonly tokensAbove: number | null
  readonly longestTtl: number
  readonly grantNow: boolean
  readonly forgetKeys: boolean
}

type Restored = NonNullable<Journal["restored"]>

/** Returns the token counter of the running cluster. */
export const restore = Effect.fnUntraced(function*(installation: Installation, request: Request) {
  const { ready, replicas } = yield* installation.size
  const previous = (yield* installation.readJournal) ?? { attempt: 0, replicas: replicasMin, restored: null }
  const resumed = yield* findResumable(previous, request)
  const journal: Journal = {
    attempt: previous.attempt + 1,
    replicas: replicas >= replicasMin ? replicas : previous.replicas,
    restored: previous.restored
  }
  yield* installation.writeJournal(journal)
  // An attempt that timed out may have left a cluster that now serves clients.
  if (resumed !== null && ready === journal.replicas && continues(yield* installation.tokenCounter, resumed)) {
    return yield* complete(installation, journal, resumed)
  }
  yield* Console.error("Stopping the nodes.")
  yield* installation.stop
  const restored = yield* prepareVolumes(installation, request, journal, resumed)
  yield* Console.error(`Starting ${journal.replicas} nodes.`)
  yield* installation.start(journal.replicas)
  return yield* complete(installation, journal, restored)
})

const fail = (message: string): Step<never> => Effect.fail(new RestoreStopped({ message }))

const identify = ({ backup, forgetKeys, grantNow, longestTtl, tokensAbove }: Request): string =>
  JSON.stringify({ sha256: backup?.sha256, tokensAbove, longestTtl, grantNow, forgetKeys })

/** Returns the cluster of an unfinished attempt at the same request, or null if a new cluster may be created. */
const findResumable = ({ restored }: Journal, request: Request): Step<Restored | null> => {
  if (restored === null || restored.clusterId === request.replace) return Effect.succeed(null)
  if (!restored.isComplete && restored.request === identify(request)) return Effect.succeed(restored)
  const state = restored.isComplete
    ? "A restore has already completed here"
    : `A restore with another backup or other flags is unfinished: ${restored.request}`
  return fail(`${state}. Nothing was changed. To delete its cluster, use --replace ${restored.clusterId}`)
}

const prepareVolumes = Effect.fnUntraced(
  function*(installation: Installation, request: Request, journal: Journal, resumed: Restored | null) {
    const volumes = yield* installation.mount(journal)
    const contents = yield* Effect.forEach(volumes, (volume) => exportVolume(volume, request))
    if (resumed !== null) yield* requireResumable(resumed, contents, request)
    const obsolete = volumes.filter((_, at) =>
      resumed === null || backupOf(contents[at]!)?.clusterId !== resumed.clusterId
    )
    if (resumed !== null && obsolete.length < volumes.length) {
      yield* Console.error(`Keeping the cluster ${resumed.clusterId}, which an earlier attempt restored.`)
      return yield* Effect.as(clear(installation, obsolete), resumed)
    }
    const first = volumes[0]!
    const restored = yield* stage(first, request, journal, exportsOf(contents))
    yield* requireStopped(installation)
    yield* installation.writeJournal({ ...journal, restored })
    yield* first.activate
    return yield* Effect.as(clear(installation, volumes.slice(1)), restored)
  },
  Effect.scoped
)

const exportVolume = Effect.fnUntraced(function*(volume: Volume, { discard }: Request) {
  const { claim } = volume
  const contents = yield* volume.export
  switch (contents._tag) {
    case "Exported": {
      const { clusterId, file, index, term } = contents.backup
      yield* Console.error(`Exported ${claim} to ${file}: cluster ${clusterId}, entry ${index} of term ${term}.`)
      return contents
    }
    case "Empty":
      yield* volume.requireJoin
      return yield* Effect.as(Console.error(`${claim} is empty.`), contents)
    case "Unreadable": {
      const problem = `${claim} cannot be exported: ${contents.reason}`
      if (discard.includes(claim)) return yield* Effect.as(Console.error(problem), contents)
      return yield* fail(`${problem}\nTo delete its data without an export, add --discard ${claim}`)
    }
  }
})

const backupOf = (contents: Contents): Backup | null => contents._tag === "Exported" ? contents.backup : null

const exportsOf = (contents: ReadonlyArray<Contents>): ReadonlyArray<Backup> =>
  contents.flatMap((each) => backupOf(each) ?? [])

/** Either cluster may have run since the failed attempt, for any length of time. */
const requireResumable = (resumed: Restored, contents: ReadonlyArray<Contents>, { grantNow }: Request): Step => {
  const reject = (reason: string) =>
    fail(`The unfinished restore cannot be resumed: ${reason}. To start a new one, use --replace ${resumed.clusterId}`)
  const exports = exportsOf(contents)
  const kept = exports.filter(({ clusterId }) => clusterId === resumed.clusterId).toSorted(newestFirst)
  if (kept[0] === undefined) {
    return contents[0]?._tag === "Unreadable" ? reject("its cluster may be on an unreadable volume") : Effect.void
  }
  if (2 * kept.length <= kept[0].members.filter(({ voter }) => voter).length) {
    return reject("its cluster has lost its quorum")
  }
  const hasNewHolders = exports.some((each) => !kept.includes(each) && each.longestTtlMs > resumed.longestTtl)
  return hasNewHolders && !grantNow ? reject("the old cluster has since granted locks with a longer TTL") : Effect.void
}

const stage = Effect.fnUntraced(
  function*(volume: Volume, request: Request, { restored }: Journal, exports: ReadonlyArray<Backup>) {
    const backup = request.backup ?? (yield* newestOf(exports))
    const isHistoryKnown = restored !== null || exports.some(({ clusterId }) => clusterId === backup.clusterId)
    if (!isHistoryKnown && request.tokensAbove === null) {
      return yield* fail(
        "No volume has data of the backup's cluster, so an earlier restore may have issued the same tokens. Add " +
          "--tokens-above with the highest token issued so far, or with 0 if there has been no restore since the backup"
      )
    }
    // The volumes may have holders that are newer than the backup.
    const longestTtl = Math.max(request.longestTtl, ...[backup, ...exports].map(({ longestTtlMs }) => longestTtlMs))
    const grants = request.grantNow || longestTtl === 0 ? "immediately" : `after ${duration(longestTtl)}`
    yield* Console.error(`Restoring ${backup.file} to ${volume.claim}. The new cluster will grant locks ${grants}.`)
    const tokens = [request.tokensAbove ?? 0, restored?.lastToken ?? 0, ...exports.map(({ lastToken }) => lastToken)]
    const counter = yield* volume.stage(backup, { ...request, tokensAbove: Math.max(...tokens), longestTtl })
    return { ...counter, request: identify(request), longestTtl, isComplete: false } satisfies Restored
  }
)

/** Compares logs as an election does (§5.4.1). */
const newestFirst = (a: Backup, b: Backup): number => b.term - a.term || b.index - a.index

const newestOf = (exports: ReadonlyArray<Backup>): Step<Backup> => {
  const [newest] = exports.toSorted(newestFirst)
  if (newest === undefined) return fail("No volume has readable data. Specify a backup instead of --from-volumes")
  return exports.every(({ clusterId }) => clusterId === newest.clusterId)
    ? Effect.succeed(newest)
    : fail("The volumes belong to different clusters. Specify one of the exported files instead of --from-volumes")
}

const requireStopped = Effect.fnUntraced(function*(installation: Installation) {
  if ((yield* installation.size).replicas === 0) return
  return yield* fail(
    "The StatefulSet was scaled up during the restore. Suspend the tool that manages it, and try again"
  )
})

const clear = Effect.fnUntraced(function*(installation: Installation, volumes: ReadonlyArray<Volume>) {
  yield* requireStopped(installation)
  for (const volume of volumes) yield* Effect.andThen(volume.clear, volume.requireJoin)
})

const continues = (running: TokenCounter, restored: TokenCounter): boolean =>
  running.clusterId === restored.clusterId && running.lastToken >= restored.lastToken

const complete = Effect.fnUntraced(function*(installation: Installation, journal: Journal, restored: Restored) {
  const running = yield* installation.tokenCounter
  if (!continues(running, restored)) {
    yield* installation.stop
    return yield* fail(
      `The nodes were stopped, because they ran the cluster ${running.clusterId} at token ${running.lastToken} ` +
        `instead of ${restored.clusterId} at token ${restored.lastToken} or higher`
    )
  }
  yield* installation.writeJournal({ ...journal, restored: { ...restored, isComplete: true } })
  return running
})
