/**
 * Reads and writes whole lock snapshots with the lock store of a given release, and lists their contents.
 */

/** The part of the lock store that all releases have in common. */
export interface SnapshotStore {
  readonly restoring: () => { readonly add: (bytes: Uint8Array) => void; readonly install: () => void }
  readonly snapshot: () => { readonly next: () => Uint8Array | null }
  readonly answer: (query: never, now: number) => object
}

export const snapshotCodec = (makeStore: () => SnapshotStore) => ({
  decode: (bytes: Uint8Array): SnapshotStore => {
    const store = makeStore()
    const restoring = store.restoring()
    restoring.add(bytes)
    restoring.install()
    return store
  },
  encode: (store: SnapshotStore): Uint8Array => {
    const reader = store.snapshot()
    const chunks: Array<Uint8Array> = []
    for (let chunk = reader.next(); chunk !== null; chunk = reader.next()) chunks.push(chunk.slice())
    return Buffer.concat(chunks)
  },
  /**
   * Lists a store's contents by querying it, because query responses have released field names and in-memory records do
   * not.
   */
  inspect: (store: SnapshotStore): ReadonlyArray<object> =>
    [
      { _tag: "Locks", prefix: "", limit: 100, cursor: null },
      { _tag: "Sessions", limit: 100, cursor: null },
      { _tag: "History", lock: "a" }
    ].map((query) => store.answer(query as never, 0))
})
