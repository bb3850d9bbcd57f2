/**
 * Why a snapshot cannot be read or stored, as a message for the person who runs the node.
 *
 * Every message names the file or its directory, and says what to do.
 */
import { Effect } from "effect"
import { classify } from "../logstore/LogErrors.ts"
import { SnapshotStoreError } from "../SnapshotStore.ts"

type Reason = SnapshotStoreError["reason"]

const sentences: Record<Reason, (path: string, detail: string) => string> = {
  "not-writable": (path, detail) => `${path} cannot be read or written (${detail}). Let this user do so.`,
  full: (path, detail) => `The disk that holds ${path} is full (${detail}). No snapshot was made; make room.`,
  corrupt: (path, detail) => `The snapshot ${path} is damaged: ${detail}`,
  "unsupported-version": (path, detail) =>
    `The snapshot ${path} was written by a newer release: ${detail}. Use that release, or a later one.`,
  io: (path, detail) => `The disk that holds ${path} has failed (${detail}). Check the disk.`,
  gone: (path, detail) => `The snapshot ${detail} in ${path} has made way for a newer one. Ask for that.`
}

const isSnapshotReason = (reason: string): reason is Reason => reason in sentences

/** `detail` is the part of the sentence that says what was found. */
export const failure = (reason: Reason, path: string, detail: string, cause?: unknown): SnapshotStoreError => {
  const message = sentences[reason](path, detail)
  return new SnapshotStoreError(cause === undefined ? { reason, message } : { reason, message, cause })
}

/** Runs code that calls Node's file system. Any other error is a bug of ours, and stays a defect. */
export const attempt = <A>(path: string, run: () => Promise<A>): Effect.Effect<A, SnapshotStoreError> =>
  Effect.tryPromise({ try: run, catch: (thrown) => thrown }).pipe(
    Effect.catch((thrown) => {
      const classified = classify(thrown)
      if (classified === undefined || !isSnapshotReason(classified.reason)) return Effect.die(thrown)
      return Effect.fail(failure(classified.reason, path, classified.detail, thrown))
    })
  )

/** For a sync: after any failure the content of the disk is unknown. */
export const ofSync = <A>(
  path: string,
  sync: Effect.Effect<A, SnapshotStoreError>
): Effect.Effect<A, SnapshotStoreError> =>
  Effect.mapError(sync, (error) => {
    const { cause, message, reason } = error
    return reason === "io" ? error : failure("io", path, cause instanceof Error ? cause.message : message, cause)
  })
