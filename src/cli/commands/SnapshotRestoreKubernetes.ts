/**
 * `holdfast snapshot restore-kubernetes`: replaces the cluster of a StatefulSet with one that is restored from a backup
 * or from its surviving volumes. The command runs on the operator's machine, and needs kubectl.
 */
import { Effect, FileSystem, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { inspect } from "../../node/backup/Inspect.ts"
import { UsageError } from "../CommandErrors.ts"
import { durationFlag } from "../flags/DurationFlag.ts"
import { jsonFlag } from "../flags/NodesFlag.ts"
import { restoreFlags, tokensAboveFlag } from "../flags/RestoreFlags.ts"
import { Kubectl } from "../kubernetes/Kubectl.ts"
import { restore } from "../kubernetes/RestoreProcedure.ts"
import * as StatefulSet from "../kubernetes/StatefulSet.ts"
import { show } from "../output/Print.ts"

const stringFlag = (name: string, metavar: string, description: string) =>
  Flag.String(name).pipe(Flag.withDescription(description), Flag.withMetavar(metavar))

const orNull = <A>(flag: Flag.Flag<A>) => Flag.map(Flag.optional(flag), Option.getOrNull)

const flags = {
  json: jsonFlag,
  namespace: stringFlag("namespace", "name", "The namespace of the StatefulSet"),
  name: stringFlag("statefulset", "name", "The name of the StatefulSet").pipe(Flag.withDefault("holdfast")),
  context: orNull(stringFlag("context", "name", "The kubectl context, if it is not the current one")),
  fromVolumes: Flag.Boolean("from-volumes").pipe(
    Flag.withDescription("Restore the volume with the newest data instead of a file"),
    Flag.withDefault(false)
  ),
  exportDir: stringFlag("export-dir", "directory", "Where to save the volumes' data").pipe(Flag.withDefault(".")),
  discard: stringFlag("discard", "claim", "Delete this volume's data even if it cannot be exported").pipe(
    Flag.atLeast(0)
  ),
  replace: orNull(stringFlag("replace", "cluster-id", "Delete this cluster, which an earlier restore created")),
  timeoutMillis: durationFlag("timeout").pipe(
    Flag.withDescription("The time limit for each step (default: 5m)"),
    Flag.withDefault(300_000)
  ),
  tokensAbove: orNull(tokensAboveFlag),
  ...restoreFlags,
  file: Argument.String("file").pipe(Argument.withDescription("A file written by `snapshot save`"), Argument.optional)
}

export const restoreKubernetes = Command.make(
  "restore-kubernetes",
  flags,
  Effect.fnUntraced(function*({ exportDir, file, fromVolumes, json, name, ...options }) {
    if (Option.isSome(file) === fromVolumes) {
      return yield* new UsageError({ message: "specify either a backup file or --from-volumes" })
    }
    const backup = Option.isSome(file) ? yield* inspect(file.value) : null
    yield* Effect.mapError(
      (yield* FileSystem.FileSystem).access(`${exportDir}/`, { writable: true }),
      () => new UsageError({ message: `--export-dir must be a writable directory; got ${exportDir}` })
    )
    const installation = yield* StatefulSet.find(new Kubectl(options), name, exportDir)
    const { clusterId, lastToken } = yield* restore(installation, { ...options, backup })
    const text = `The restored cluster ${clusterId} is running, and its tokens continue above ${lastToken}.\n` +
      "Keep that number with your backups. `holdfast status` shows whether the cluster grants locks yet."
    yield* show(json, { clusterId, lastToken }, text)
  })
).pipe(Command.withDescription("Replace a cluster on Kubernetes with one restored from a backup"))
