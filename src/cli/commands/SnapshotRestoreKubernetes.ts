/**
 * `holdfast snapshot restore-kubernetes`: replaces the cluster of a StatefulSet with one that is restored from a backup
 * or from its surviving volumes. The command runs on the operator's machine, and needs kubectl.
 */
import { Effect, FileSystem, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { ExitWith, UsageError } from "../CommandErrors.ts"
import { durationFlag } from "../flags/DurationFlag.ts"
import { jsonFlag } from "../flags/NodesFlag.ts"
import { decide } from "../flags/RestoreDecisions.ts"
import { decisionFlags, switchFlag, tokensAboveFlag } from "../flags/RestoreFlags.ts"
import { readBackup } from "../kubernetes/Backup.ts"
import type { Target } from "../kubernetes/Installation.ts"
import { connect } from "../kubernetes/Kubectl.ts"
import type { Plan } from "../kubernetes/Plan.ts"
import { makePlan, stepsOf } from "../kubernetes/RestorePlanner.ts"
import { restore } from "../kubernetes/RestoreProcedure.ts"
import * as StatefulSet from "../kubernetes/StatefulSet.ts"
import { show, warn } from "../output/Print.ts"
import * as StopSignal from "../process/StopSignal.ts"
import { codeOf } from "../run/Signals.ts"

const stringFlag = (name: string, metavar: string, description: string) =>
  Flag.String(name).pipe(Flag.withDescription(description), Flag.withMetavar(metavar))

const orNull = <A>(flag: Flag.Flag<A>) => Flag.map(Flag.optional(flag), Option.getOrNull)

const flags = {
  json: jsonFlag,
  namespace: stringFlag("namespace", "name", "The namespace of the StatefulSet"),
  name: stringFlag("statefulset", "name", "The name of the StatefulSet (default holdfast)").pipe(
    Flag.withDefault("holdfast")
  ),
  context: orNull(stringFlag("context", "name", "The kubectl context, if it is not the current one")),
  dryRun: switchFlag("dry-run", "Print and check the plan, but change nothing"),
  fromVolumes: switchFlag("from-volumes", "Restore the volume with the newest data instead of a file"),
  exportDir: stringFlag("export-dir", "directory", "Where to save the volumes' data (default: the current directory)")
    .pipe(Flag.withDefault(".")),
  discard: stringFlag("discard", "claim", "Delete this volume's data even if it cannot be exported").pipe(
    Flag.atLeast(0)
  ),
  replace: orNull(
    stringFlag(
      "replace",
      "cluster-id",
      "Delete this cluster, although the backup is another cluster's or a restore created it; separate IDs with commas"
    )
  ),
  acceptWiderAccess: switchFlag(
    "accept-wider-access",
    "Restore even if that brings back revoked keys or permissions, or disables authentication"
  ),
  timeoutMillis: durationFlag("timeout").pipe(
    Flag.withDescription("The time limit for each step (default: 5m)"),
    Flag.withDefault(300_000)
  ),
  tokensAbove: tokensAboveFlag,
  ...decisionFlags,
  file: Argument.String("file").pipe(Argument.withDescription("A file written by `snapshot save`"), Argument.optional)
}

/** Enough time to delete the temporary pods (15 s), and to read the state of the StatefulSet (10 s). */
const stopMillisMax = 30_000

/** Turns a stop signal into an interruption, so that the restore can clean up and report its state. */
const interruptOnSignal = Effect.fnUntraced(function*<A, E, R>(command: Effect.Effect<A, E, R>) {
  const stopSignal = yield* StopSignal.watch(stopMillisMax)
  const exit = Effect.flatMap(stopSignal, (signal) => new ExitWith({ code: codeOf(signal), message: "", signal }))
  return yield* Effect.raceFirst(command, exit)
}, Effect.scoped)

export const restoreKubernetes = Command.make(
  "restore-kubernetes",
  flags,
  Effect.fnUntraced(function*({ dryRun, exportDir, file, fromVolumes, json, name, replace, ...options }) {
    if (Option.isSome(file) === fromVolumes) {
      return yield* new UsageError({ message: "specify either a backup file or --from-volumes" })
    }
    const backup = Option.isSome(file) ? yield* readBackup(file.value) : null
    yield* Effect.mapError(
      (yield* FileSystem.FileSystem).access(`${exportDir}/`, { writable: true }),
      () => new UsageError({ message: `--export-dir must be a writable directory; got ${exportDir}` })
    )
    const decisions = yield* decide(options, backup)
    const installation = yield* StatefulSet.find(yield* connect(options), name, exportDir)
    const request = { ...options, ...decisions, backup, replace: replace?.split(",") ?? [] }
    const { plan, warnings } = yield* makePlan(installation, request)
    if (dryRun) {
      yield* Effect.forEach(warnings, warn)
      return yield* show(json, jsonOf(installation.target, plan), "Dry run: nothing was changed.")
    }
    const { clusterId, lastToken } = yield* restore(installation, plan)
    const text = `The restored cluster ${clusterId} is running, and its tokens continue above ${lastToken}.\n` +
      "Run keys that were completed after the backup are forgotten, so their work can run again.\n" +
      "`holdfast status` shows whether the cluster grants locks yet."
    yield* show(json, { clusterId, lastToken }, text)
  }, (command) => interruptOnSignal(command))
).pipe(Command.withDescription("Replace a cluster on Kubernetes with one restored from a backup"))

const jsonOf = ({ context, name, namespace }: Target, plan: Plan) => ({
  dryRun: true,
  context,
  namespace,
  statefulset: name,
  ...plan.size,
  currentClusterIds: [...new Set(plan.running.map(({ clusterId }) => clusterId))],
  backupClusterId: plan.request.backup?.clusterId ?? null,
  steps: stepsOf(plan)
})
