/**
 * The operations that a restore performs on a Holdfast installation in Kubernetes. Any of them can fail with an unknown
 * outcome. `StatefulSet.ts` and `Volume.ts` implement them with kubectl.
 */
import { type Effect, Schema, type Scope } from "effect"
import type { BackupFacts } from "../../node/backup/Inspect.ts"

/** A step of the restore failed, or would be unsafe. */
export class RestoreStopped
  extends Schema.TaggedError<RestoreStopped>()("RestoreStopped", { message: Schema.String })
{}

export type Step<A = void, R = never> = Effect.Effect<A, RestoreStopped, R>

export const TokenCounter = Schema.Struct({ clusterId: Schema.String, lastToken: Schema.Int })
export type TokenCounter = typeof TokenCounter.Type

/** The record of an installation's restores. It outlives the volumes and the Helm release. */
export const Journal = Schema.Struct({
  attempt: Schema.Int,
  /** The size of the StatefulSet before the restore stopped it. */
  replicas: Schema.Int,
  /** The latest restored cluster, with the initial value of its token counter. */
  restored: Schema.NullOr(Schema.Struct({
    ...TokenCounter.fields,
    /** Identifies the backup and the flags. */
    request: Schema.String,
    /** The longest TTL of the old cluster that was known when the new cluster was created. */
    longestTtl: Schema.Finite,
    isComplete: Schema.Boolean
  }))
})
export type Journal = typeof Journal.Type

/** A verified backup on the operator's machine. */
export type Backup = Pick<
  BackupFacts,
  "clusterId" | "file" | "index" | "lastToken" | "longestTtlMs" | "members" | "sha256" | "term"
>

export type Contents =
  | { readonly _tag: "Exported"; readonly backup: Backup }
  | { readonly _tag: "Empty" }
  | { readonly _tag: "Unreadable"; readonly reason: string }

export interface StageOptions {
  readonly tokensAbove: number
  readonly longestTtl: number
  readonly grantNow: boolean
  readonly forgetKeys: boolean
}

export interface Volume {
  /** The name of the PersistentVolumeClaim. */
  readonly claim: string
  /** Copies the node's data to the operator's machine. */
  readonly export: Step<Contents>
  /** Creates a new cluster next to the node's data. No node uses it before `activate`. */
  readonly stage: (backup: Backup, options: StageOptions) => Step<TokenCounter>
  /** Replaces the node's data with the staged cluster. */
  readonly activate: Step
  /** Deletes the node's data. */
  readonly clear: Step
  /** Prevents the node from bootstrapping an empty cluster. */
  readonly requireJoin: Step
}

export interface Installation {
  readonly readJournal: Step<Journal | null>
  /** Fails if another restore has written the journal since this one last read or wrote it. */
  readonly writeJournal: (journal: Journal) => Step
  readonly size: Step<{ readonly replicas: number; readonly ready: number }>
  /** Stops all nodes, and unmounts the volumes of earlier attempts. */
  readonly stop: Step
  /** Mounts all volumes until the scope closes, creating any that pods 0 to 2 lack. The first belongs to pod 0. */
  readonly mount: (journal: Journal) => Step<ReadonlyArray<Volume>, Scope.Scope>
  /** Starts the nodes, and waits until all are ready. */
  readonly start: (replicas: number) => Step
  /** Queries the running node of pod 0. */
  readonly tokenCounter: Step<TokenCounter>
}

/** Pods 0 to 2 are always members. */
export const replicasMin = 3
