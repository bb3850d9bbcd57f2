/**
 * What a restore needs to know about a backup, an exported volume or the snapshot of a running node.
 */
import { Effect } from "effect"
import type { AccessTable } from "../../access/AccessTable.ts"
import { read } from "../../node/backup/Backup.ts"
import { type BackupFacts, summarize } from "../../node/backup/Inspect.ts"
import type { HighWaterMarks } from "../../node/backup/RestoredCounter.ts"

export interface Backup extends Omit<BackupFacts, "bytes" | "locks" | "release" | "sessions">, HighWaterMarks {
  readonly access: AccessTable
}

/** Verifies and summarizes a file on the operator's machine. */
export const readBackup = Effect.fnUntraced(function*(file: string) {
  const backup = yield* read(file)
  return { ...yield* summarize(backup), ...backup.table.highWaterMarks(), access: backup.access } satisfies Backup
})

/** Compares logs as an election does (§5.4.1). */
export const newestFirst = (a: Backup, b: Backup): number => b.term - a.term || b.index - a.index

/** The newest state of each cluster. */
export const newestByCluster = (backups: ReadonlyArray<Backup>): ReadonlyArray<Backup> =>
  [...Map.groupBy(backups.toSorted(newestFirst), ({ clusterId }) => clusterId).values()].map(([newest]) => newest!)

export const isQuorum = (nodes: number, { members }: Backup): boolean =>
  2 * nodes > members.filter(({ voter }) => voter).length
