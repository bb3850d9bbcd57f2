/**
 * Builds `SnapshotStoreError` values. Every message names the file or its directory, and the remedy.
 */
import { Effect } from "effect"
import { classify } from "../log/LogErrors.ts"
import { SnapshotStoreError } from "../SnapshotStore.ts"

type Reason = SnapshotStoreError["reason"]

const messageTemplates: Record<Reason, (path: string, detail: string) => string> = {
  "not-writable": (path, detail) => `${path} cannot be read or written (${detail}). Check its permissions.`,
  full: (path, detail) =>
    `The disk that holds ${path} is full (${detail}). No snapshot was written; make space available.`,
  corrupt: (path, detail) => `The snapshot ${path} is corrupt: ${detail}`,
  "unsupported-version": (path, detail) =>
    `The snapshot ${path} was written by a newer release: ${detail}. Use that release, or a later one.`,
  io: (path, detail) => `The disk that holds ${path} has failed (${detail}). Check the disk.`,
  gone: (path, detail) => `The snapshot ${detail} in ${path} has been replaced by a newer one. Use that one.`
}

const isSnapshotReason = (reason: string): reason is Reason => reason in messageTemplates

/** Builds a `SnapshotStoreError`. `detail` describes the problem, and is inserted into the message. */
export const failure = (reason: Reason, path: string, detail: string, cause?: unknown): SnapshotStoreError => {
  const message = messageTemplates[reason](path, detail)
  return new SnapshotStoreError(cause === undefined ? { reason, message } : { reason, message, cause })
}

/** Builds the error for corrupt data. `problem` and `remedy` are sentences without a final period. */
export const corruption = (problem: string, remedy: string): SnapshotStoreError =>
  new SnapshotStoreError({ reason: "corrupt", message: `${problem}. ${remedy}.`, problem })

/** Builds the error for a corrupt file, whose remedy depends on where the file comes from. */
export const corruptFile = (file: { readonly path: string; readonly advice: string }, detail: string) =>
  corruption(messageTemplates.corrupt(file.path, detail), file.advice)

/** Runs a file system call and converts its errors to `SnapshotStoreError`. Other exceptions remain defects. */
export const attempt = <A>(path: string, run: () => Promise<A>): Effect.Effect<A, SnapshotStoreError> =>
  Effect.tryPromise(run).pipe(
    Effect.catch(({ cause: thrown }) => {
      const classified = classify(thrown)
      if (classified === undefined || !isSnapshotReason(classified.reason)) return Effect.die(thrown)
      return Effect.fail(failure(classified.reason, path, classified.detail, thrown))
    })
  )

/** Reports every failure of a sync as `io`, because the contents of the disk are unknown afterward. */
export const ofSync = <A>(
  path: string,
  sync: Effect.Effect<A, SnapshotStoreError>
): Effect.Effect<A, SnapshotStoreError> =>
  Effect.mapError(sync, (error) => {
    const { cause, message, reason } = error
    return reason === "io" ? error : failure("io", path, cause instanceof Error ? cause.message : message, cause)
  })
