/**
 * `holdfast snapshot`: saves, verifies and restores backups of a cluster.
 */
import { Command } from "effect/cli"
import { inspect } from "./SnapshotInspect.ts"
import { restore } from "./SnapshotRestore.ts"
import { restoreKubernetes } from "./SnapshotRestoreKubernetes.ts"
import { save } from "./SnapshotSave.ts"

export const snapshot = Command.make("snapshot").pipe(
  Command.withDescription("Back up a cluster, or restore a backup into a new cluster"),
  Command.withSubcommands([save, inspect, restore, restoreKubernetes])
)
