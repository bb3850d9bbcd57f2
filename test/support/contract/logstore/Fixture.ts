/**
 * The fixture for the `LogStore` contract: one disk that can be made to fail, on which stores are opened in sequence.
 */
import { Effect, type Scope } from "effect"
import { NodeId } from "../../../../src/raft/Membership.ts"
import type { LogStore, LogStoreError, LogWrite } from "../../../../src/storage/LogStore.ts"
import { type Model, modelOf } from "../../../storage/log/Model.ts"

export interface Fixture {
  /** Opens a store on the disk, until the scope closes. */
  readonly open: (nodeId: NodeId) => Effect.Effect<LogStore["Service"], LogStoreError, Scope.Scope>
  /** Makes every sync fail for this reason, or stops the failures. */
  readonly fail: (reason: "full" | "io" | null) => Effect.Effect<void>
}

/** Turns a test body into a test with its own fixture. */
export type On = <E>(
  run: (fixture: Fixture) => Effect.Effect<void, E, Scope.Scope>
) => () => Effect.Effect<void, E, Scope.Scope>

export const [n1, n2] = [NodeId.make("n1"), NodeId.make("n2")]

/** Opens the store of n1, runs a function with it, and closes it. */
export const use = <A, E>(
  fixture: Fixture,
  work: (store: LogStore["Service"]) => Effect.Effect<A, E, Scope.Scope>
): Effect.Effect<A, E | LogStoreError> => Effect.scoped(Effect.flatMap(fixture.open(n1), work))

export const reopened = (fixture: Fixture): Effect.Effect<Model, LogStoreError> =>
  use(fixture, ({ recovered }) => Effect.succeed(modelOf(recovered)))

export const write = (store: LogStore["Service"], wanted: Partial<LogWrite>): Effect.Effect<void, LogStoreError> =>
  store.write({ entries: [], hardState: null, ...wanted })
