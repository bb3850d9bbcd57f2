/**
 * Plans a restore without changing the installation: inspects the target, prints the plan, and runs every check that is
 * possible while the nodes run.
 */
import { Clock, Console, Effect } from "effect"
import { ageOf } from "../flags/RestoreDecisions.ts"
import { duration } from "../output/Format.ts"
import { warn } from "../output/Print.ts"
import { type Backup, newestByCluster } from "./Backup.ts"
import { fail, type Installation, replicasMin, type Step, type Target, type TokenCounter } from "./Installation.ts"
import type { Plan, Request } from "./Plan.ts"
import { checkAccess, requireOwnCluster } from "./RestoreChecks.ts"

/** The warnings are preliminary: the restore prints its own once it has the exports. */
export const makePlan = (installation: Installation, request: Request) =>
  planAndCheck(installation, request).pipe(
    Effect.catch(({ message }) => fail(`${message}\nNothing was changed.`)),
    Effect.onInterrupt(() => warn("Interrupted. Nothing was changed."))
  )

const planAndCheck = Effect.fnUntraced(function*(installation: Installation, request: Request) {
  const plan = yield* inspect(installation, request)
  yield* Console.error(describe(installation.target, plan, yield* Clock.currentTimeMillis))
  if (plan.isRunning) return { plan, warnings: [] }
  const { running } = plan
  yield* installation.requireRetention
  yield* requireNoPendingDeletion(plan)
  yield* requireNoEarlierRestore(plan)
  yield* requireOwnCluster(plan, running)
  if (request.backup === null) return { plan, warnings: [] }
  return { plan, warnings: yield* checkAccess(plan, request.backup, running) }
})

const inspect = Effect.fnUntraced(function*(installation: Installation, request: Request) {
  const size = yield* installation.size
  const previous = (yield* installation.readJournal) ?? { attempt: 0, replicas: replicasMin, restored: null }
  const { restored } = previous
  const replicas = size.replicas >= replicasMin ? size.replicas : previous.replicas
  const isResumed = restored?.isComplete === false && restored.request === identify(request) &&
    !request.replace.includes(restored.clusterId)
  return {
    request,
    size,
    claims: yield* installation.claims,
    running: yield* installation.snapshots(size.replicas),
    journal: { attempt: previous.attempt + 1, replicas, restored },
    resumed: isResumed ? restored : null,
    isRunning: isResumed && size.ready === replicas && continues(yield* installation.tokenCounter, restored)
  } satisfies Plan
})

/** The journal stores the result, so its format must not change. */
export const identify = ({ backup, forgetKeys, grantNow, longestTtl, tokensAbove }: Request): string =>
  JSON.stringify({ sha256: backup?.sha256, tokensAbove: tokensAbove || null, longestTtl, grantNow, forgetKeys })

export const continues = (running: TokenCounter, restored: TokenCounter): boolean =>
  running.clusterId === restored.clusterId && running.lastToken >= restored.lastToken

/** Kubernetes postpones the deletion of a claim until its pod stops. */
const requireNoPendingDeletion = (plan: Plan): Step => {
  const names = plan.claims.filter(({ isTerminating, ordinal }) => isTerminating && ordinal < plan.size.replicas)
    .map(({ name }) => name).filter((name) => !plan.request.discard.includes(name))
  return names.length === 0 ? Effect.void : fail(
    `Stopping the nodes would complete the pending deletion of ${names.join(", ")}. Save any data that they ` +
      "have first, and then pass each of these claims to --discard."
  )
}

const requireNoEarlierRestore = ({ journal: { restored }, request, resumed }: Plan): Step => {
  if (restored === null || resumed !== null || request.replace.includes(restored.clusterId)) return Effect.void
  const state = restored.isComplete
    ? "A restore has already completed here"
    : `A restore with another backup or other flags is unfinished: ${restored.request}`
  return fail(
    `${state}. It created the cluster ${restored.clusterId}. To delete that cluster, add its ID to --replace.`
  )
}

const describe = ({ context, name, namespace }: Target, plan: Plan, now: number): string => {
  const { journal: { restored }, request: { backup }, running, size: { ready, replicas } } = plan
  const clusters = running.length === 0
    ? ["unknown until the volumes are exported"]
    : newestByCluster(running).map(describeCluster)
  const health = ready === 0 ? "unavailable" : ready < replicas ? "degraded" : "healthy"
  return [
    row("context", context ?? "none (kubectl's default connection)"),
    row("namespace", namespace),
    row("StatefulSet", name),
    row("health", replicas === 0 ? "stopped" : `${health}, ${ready} of ${replicas} pods ready`),
    ...clusters.map((cluster) => row("current cluster", cluster)),
    ...backup === null
      ? [row("backup", "the volume with the newest data")]
      : [
        row("backup's cluster", describeCluster(backup)),
        row("backup", backup.file),
        row("backup's age", describeAge(backup, now))
      ],
    ...restored === null
      ? []
      : [row("latest restore", `${restored.clusterId}, ${restored.isComplete ? "complete" : "unfinished"}`)],
    "",
    ...stepsOf(plan).map((step, at) => `${at + 1}. ${step}`),
    ""
  ].join("\n")
}

const row = (label: string, value: string): string => label.padEnd(18) + value

export const describeAge = (backup: Backup, now: number): string => {
  const age = ageOf(backup, now)
  return age === null ? "unknown" : duration(age)
}

const describeCluster = ({ access, clusterId, index }: Backup): string =>
  `${clusterId} at entry ${index}, authentication ${access.requiresAuthentication ? "enabled" : "disabled"}`

export const stepsOf = ({ claims, isRunning, journal, resumed }: Plan): ReadonlyArray<string> => {
  const verify = "Check the ID and the token counter of the new cluster."
  const names = claims.filter(({ isTerminating }) => !isTerminating).map(({ name }) => name)
  return isRunning ? [verify] : [
    "Stop all nodes. Clients lose their locks.",
    names.length === 0 ? "Create new volumes." : `Export ${names.join(", ")}, and check the exports.`,
    resumed === null
      ? "Create a new cluster on the first volume."
      : "Keep the cluster of the unfinished restore, or create a new one if no volume has it.",
    "Delete the old data from all volumes.",
    `Start ${journal.replicas} nodes.`,
    verify
  ]
}
