/**
 * What the operator requested, and what the command found before it changed anything.
 */
import type { Backup } from "./Backup.ts"
import type { Claim, Journal, NodeData, Restored, Size, StageOptions } from "./Installation.ts"

export interface Request extends StageOptions {
  /** Null selects the volume with the newest data. */
  readonly backup: Backup | null
  /** The IDs of the clusters that may be deleted although they are not the backup's, or come from a restore. */
  readonly replace: ReadonlyArray<string>
  /** The claims whose data may be deleted even if it cannot be exported. */
  readonly discard: ReadonlyArray<string>
  readonly acceptWiderAccess: boolean
}

export interface Plan {
  readonly request: Request
  readonly size: Size
  readonly claims: ReadonlyArray<Claim>
  /** The snapshots of the nodes that responded. */
  readonly running: ReadonlyArray<NodeData>
  /** The journal with which this attempt starts. */
  readonly journal: Journal
  /** The cluster of an unfinished attempt at the same request. */
  readonly resumed: Restored | null
  /** Whether that cluster already serves clients, as after an attempt that timed out. */
  readonly isRunning: boolean
}
