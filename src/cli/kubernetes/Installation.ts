/**
 * The operations that a restore performs on a Holdfast installation in Kubernetes. Any of them can fail with an unknown
 * outcome. `StatefulSet.ts` implements them with kubectl.
 */
import { Effect, Schema, type Scope } from "effect"
import type { Decisions } from "../flags/RestoreDecisions.ts"
import type { Backup } from "./Backup.ts"

/** A step of the restore failed, or would be unsafe. */
export class RestoreStopped
  extends Schema.TaggedError<RestoreStopped>()("RestoreStopped", { message: Schema.String })
{}

export type Step<A = void, R = never> = Effect.Effect<A, RestoreStopped, R>

export const fail = (message: string): Step<never> => Effect.fail(new RestoreStopped({ message }))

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

export type Restored = NonNullable<Journal["restored"]>

/** The state of one pod's node: the export of its volume, or its snapshot. */
export interface NodeData extends Backup {
  readonly ordinal: number
}

export type Contents =
  | { readonly _tag: "Exported"; readonly data: NodeData }
  | { readonly _tag: "Empty" }
  | { readonly _tag: "Unreadable"; readonly reason: string }

export interface StageOptions extends Decisions {
  readonly tokensAbove: number
}

export interface Volume {
  readonly ordinal: number
  /** The name of the PersistentVolumeClaim. */
  readonly claim: string
  /** Copies the node's data to the operator's machine. */
  readonly export: Step<Contents>
  /**
   * Creates a new cluster next to the node's data, from the backup and the minimum holds of the `later` exports. No
   * node uses it before `activate`.
   */
  readonly stage: (backup: Backup, options: StageOptions, later: ReadonlyArray<Backup>) => Step<TokenCounter>
  /** Replaces the node's data with the staged cluster. */
  readonly activate: Step
  /** Deletes the node's data. */
  readonly clear: Step
}

export interface Target {
  /** Null if kubectl has no context, as in a pod. */
  readonly context: string | null
  readonly namespace: string
  readonly name: string
}

export interface Size {
  readonly replicas: number
  readonly ready: number
}

export interface Claim {
  readonly name: string
  readonly uid: string
  readonly ordinal: number
  readonly isTerminating: boolean
}

export interface Installation {
  readonly target: Target
  readonly readJournal: Step<Journal | null>
  /** Fails if another restore has written the journal since this one last read or wrote it. */
  readonly writeJournal: (journal: Journal) => Step
  readonly size: Step<Size>
  readonly claims: Step<ReadonlyArray<Claim>>
  /** Returns the state of each running node that responds. */
  readonly snapshots: (replicas: number) => Step<ReadonlyArray<NodeData>>
  /** Fails if scaling down would delete claims. */
  readonly requireRetention: Step
  readonly scale: (replicas: number) => Step
  /** The command line with which the operator can scale the StatefulSet. */
  readonly scaleCommand: (replicas: number) => string
  /** Unmounts the volumes of earlier attempts, and waits until all nodes have stopped. */
  readonly awaitStopped: Step
  /** Mounts all volumes until the scope closes, creating any that pods 0 to 2 lack. The first belongs to pod 0. */
  readonly mount: (journal: Journal) => Step<ReadonlyArray<Volume>, Scope.Scope>
  readonly awaitReady: (replicas: number) => Step
  /** Queries the running node of pod 0. */
  readonly tokenCounter: Step<TokenCounter>
}

/** Pods 0 to 2 are always members. */
export const replicasMin = 3
