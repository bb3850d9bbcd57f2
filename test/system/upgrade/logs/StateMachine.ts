/**
 * The state machine of a release, which applies log entries, serves queries, and writes and reads snapshots. It is
 * loaded from the source of that release, and called through the types of the current code.
 */
import { Effect } from "effect"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import type * as Tables from "../../../../src/lock/LockTable.ts"
import type * as Codecs from "../../../../src/node/codec/Codec.ts"
import type * as Stores from "../../../../src/node/LockStore.ts"

export type Store = Stores.LockStore["Service"]

export interface StateMachine {
  readonly codec: Pick<typeof Codecs, "command" | "outcome" | "query">
  /** Creates an empty store. */
  readonly make: () => Store
  /** Loads a snapshot into a new store. */
  readonly load: (snapshot: Uint8Array) => Store
  /** The state in a snapshot, one record per line. */
  readonly read: (snapshot: Uint8Array) => ReadonlyArray<string>
}

export const loadStateMachine = async (directory: string): Promise<StateMachine> => {
  const load = (file: string) => import(pathToFileURL(join(directory, "src", file)).href)
  const codec: typeof Codecs = await load("node/codec/Codec.ts")
  const { restoreLockTable }: typeof Tables = await load("lock/LockTable.ts")
  const { accessIn, LockStore }: typeof Stores = await load("node/LockStore.ts")
  const make = () => Effect.runSync(Effect.provide(LockStore, LockStore.layer))
  return {
    codec,
    make,
    load: (snapshot) => {
      const store = make()
      const { add, install } = store.restoring()
      add(snapshot)
      install()
      return store
    },
    read: (snapshot) => {
      const restoring = restoreLockTable()
      restoring.add(snapshot)
      const locks = restoring.finish().digest().split("\n")
      // The first release has no access table.
      return (accessIn as unknown) === undefined ? locks : [...locks, accessIn(restoring.parts()).digest()]
    }
  }
}
