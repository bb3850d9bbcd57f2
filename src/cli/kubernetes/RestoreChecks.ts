/**
 * Checks a restore against the data that it would replace. The checks run twice: on the snapshots of the running nodes,
 * so that a mistake causes no outage, and on the exports, because a node may have been down or have changed since.
 *
 * An error names the flag that overrides the check, but never a value for it, which could be pasted unread.
 */
import { Clock, Effect } from "effect"
import { accessAfterRestore } from "../../node/backup/Restore.ts"
import { restoredCounter } from "../../node/backup/RestoredCounter.ts"
import { allAccess, widerAccess } from "../accounts/AccessDiff.ts"
import { escapeForTerminal } from "../output/TerminalEscape.ts"
import { type Backup, isQuorum, newestByCluster } from "./Backup.ts"
import { fail, type NodeData, type Step } from "./Installation.ts"
import type { Plan } from "./Plan.ts"

/** A volume that was scaled away may belong to a cluster that was replaced long ago. */
export const inUse = ({ journal }: Plan, data: ReadonlyArray<NodeData>): ReadonlyArray<NodeData> =>
  data.filter(({ ordinal }) => ordinal < journal.replicas)

export const requireOwnCluster = (plan: Plan, data: ReadonlyArray<NodeData>): Step => {
  const { request: { backup, replace }, resumed } = plan
  if (backup === null) return Effect.void
  const expected = new Set([backup.clusterId, resumed?.clusterId, ...replace])
  const others = new Set(inUse(plan, data).map(({ clusterId }) => clusterId).filter((id) => !expected.has(id)))
  return others.size === 0 ? Effect.void : fail(
    `The backup belongs to the cluster ${backup.clusterId}, but this StatefulSet has the cluster ` +
      `${
        [...others].join(" and ")
      }. Check the file, the context and the namespace. To replace a cluster with another ` +
      "cluster's backup, add the ID of the cluster to be deleted to --replace."
  )
}

/**
 * Checks the `counter` that a pod has chosen. That pod saw only the backup, and may run a release that ignores the
 * clock.
 */
export const requireNewTokens = ({ journal, request }: Plan, counter: number, data: ReadonlyArray<Backup>): Step => {
  const known = {
    lastToken: Math.max(journal.restored?.lastToken ?? 0, ...data.map(({ lastToken }) => lastToken)),
    wallMillis: Math.max(0, ...data.map(({ wallMillis }) => wallMillis))
  }
  return restoredCounter(counter, known, request.tokensAbove).pipe(
    Effect.asVoid,
    Effect.catch(({ message }) => fail(`The machine of pod 0 cannot restore the backup. ${message}`))
  )
}

const compareAccess = Effect.fnUntraced(function*(plan: Plan, source: Backup, data: ReadonlyArray<NodeData>) {
  const { request: { backup, forgetKeys }, resumed } = plan
  const now = yield* Clock.currentTimeMillis
  const restored = accessAfterRestore(source.access, forgetKeys)
  const active = inUse(plan, data)
  const relevant = data.filter((node) => {
    if (node.clusterId === resumed?.clusterId) return false
    // A node that is behind the source lacks keys that were never revoked.
    const isBehind = node.access.changes < source.access.changes
    return node.clusterId === source.clusterId ? !isBehind : active.includes(node) && !(backup === null && isBehind)
  })
  const current = newestByCluster(relevant)
  const nodesOf = ({ clusterId }: Backup) =>
    new Set(active.filter((node) => node.clusterId === clusterId).map(({ ordinal }) => ordinal)).size
  return {
    wider: [...new Set(current.flatMap(({ access }) => widerAccess(restored, access, now)))],
    // Only a quorum is certain to have every revocation.
    unverified: current.some((cluster) => isQuorum(nodesOf(cluster), cluster)) ? [] : allAccess(restored, now)
  }
})

/** Fails if the restore would widen access without the operator's consent. Returns the warnings. */
export const checkAccess = Effect.fnUntraced(function*(plan: Plan, source: Backup, data: ReadonlyArray<NodeData>) {
  const { unverified, wider } = yield* compareAccess(plan, source, data)
  const widened = list("The restore allows access that the current cluster denies:", wider)
  if (wider.length > 0 && !plan.request.acceptWiderAccess) {
    return yield* fail(
      `${widened}\nUse a newer backup, or omit all accounts and keys with --forget-keys. To restore this access and ` +
        "remove it afterward, add --accept-wider-access."
    )
  }
  const unknown = "Too few nodes have data to show what was revoked since the backup. The restore allows:"
  return [...wider.length > 0 ? [widened] : [], ...unverified.length > 0 ? [list(unknown, unverified)] : []]
})

const list = (heading: string, lines: ReadonlyArray<string>): string =>
  [heading, ...lines.map((line) => `  ${escapeForTerminal(line)}`)].join("\n")
