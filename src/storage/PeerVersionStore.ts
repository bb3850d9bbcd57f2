/**
 * Keeps the versions of a node's peers across restarts. They are not in the log, because earlier releases could not
 * read such entries, which would prevent a downgrade. Losing them is safe: a version is then unknown until the next
 * handshake.
 */
import { Context, Layer } from "effect"
import type { PeerVersion } from "./PeerVersion.ts"

export class PeerVersionStore extends Context.Service<PeerVersionStore, {
  /** The records that were stored when the node started. */
  readonly recovered: ReadonlyArray<PeerVersion>
  /** Replaces the stored records in the background. Never blocks and never fails. */
  readonly save: (records: ReadonlyArray<PeerVersion>) => void
}>()("node/PeerVersionStore") {
  /** An in-memory store. `disk` outlives the layer. */
  static readonly layerMemory = (disk: { records: ReadonlyArray<PeerVersion> } = { records: [] }) =>
    Layer.sync(PeerVersionStore, () => ({
      recovered: disk.records,
      save: (records) => {
        disk.records = records
      }
    }))
}
