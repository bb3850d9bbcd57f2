/**
 * Summarizes the contents of a backup for `holdfast snapshot inspect`.
 */
import { Effect } from "effect"
import * as Backup from "./Backup.ts"

export interface BackupFacts {
  readonly file: string
  readonly bytes: number
  /** The hash of the whole file, as `sha256sum` prints it. */
  readonly sha256: string
  readonly release: string
  readonly clusterId: string
  readonly index: number
  readonly term: number
  readonly members: ReadonlyArray<{ readonly nodeId: string; readonly raft: string; readonly voter: boolean }>
  readonly sessions: number
  readonly locks: number
  readonly lastToken: number
  readonly longestTtlMs: number
}

export const inspect = (file: string) => Effect.flatMap(Backup.read(file), summarize)

export const summarize = Effect.fnUntraced(function*(backup: Backup.Backup) {
  const { bytes, path: file, release, snapshot: { index, membership: { clusterId, members }, term } } = backup
  const { locks, sessions } = backup.table.totals()
  return {
    file,
    bytes,
    sha256: yield* Backup.sha256(file),
    release,
    clusterId,
    index,
    term,
    members: members.map(({ nodeId, raft, voter }) => ({ nodeId, raft, voter })),
    sessions,
    locks,
    lastToken: backup.table.highWaterMarks().lastToken,
    longestTtlMs: backup.table.longestTtl()
  } satisfies BackupFacts
})
