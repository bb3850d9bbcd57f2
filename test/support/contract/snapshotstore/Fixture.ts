/**
 * The fixture for the `SnapshotStore` contract: one disk that can be made to fail, on which stores are opened in
 * sequence.
 */
import { Effect, type Scope } from "effect"
import type { SnapshotStore, SnapshotStoreError } from "../../../../src/storage/SnapshotStore.ts"

export interface Fixture {
  /** Opens a store on the disk, until the scope closes. */
  readonly open: Effect.Effect<SnapshotStore["Service"], SnapshotStoreError, Scope.Scope>
  /** Makes every write, sync and rename fail for this reason, or stops the failures. */
  readonly fail: (reason: "full" | "io" | null) => Effect.Effect<void>
  /** The names of the files on the disk. */
  readonly names: Effect.Effect<ReadonlyArray<string>>
  /** Flips one bit in the named file. */
  readonly flip: (name: string, at: number) => Effect.Effect<void>
  /** Truncates the named file to this length. */
  readonly cut: (name: string, bytes: number) => Effect.Effect<void>
}

/** Turns a test body into a test with its own fixture. */
export type On = <E>(
  run: (fixture: Fixture) => Effect.Effect<void, E, Scope.Scope>
) => () => Effect.Effect<void, E, Scope.Scope>

/** Opens a store, runs a function with it, and closes it. */
export const use = <A, E>(
  fixture: Fixture,
  work: (store: SnapshotStore["Service"]) => Effect.Effect<A, E, Scope.Scope>
): Effect.Effect<A, E | SnapshotStoreError> => Effect.scoped(Effect.flatMap(fixture.open, work))
