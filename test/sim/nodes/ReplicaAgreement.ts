/**
 * Checks that all nodes emit the same events with the same IDs, and take byte-identical snapshots at the same entry. A
 * watcher can therefore switch nodes, and clients cannot observe whether a node's state came from the log or a
 * snapshot.
 */
import { Effect } from "effect"
import type { Numbered, Position } from "../../../src/node/EventLog.ts"
import type { StoredSnapshot } from "../../../src/node/SnapshotStore.ts"
import type { NodeCluster } from "./NodeCluster.ts"
import type { NodeHost, Running } from "./NodeHost.ts"
import type { NodeRules } from "./NodeRules.ts"

interface Place {
  readonly life: number
  readonly after: Position
}

export class Agreement {
  readonly #cluster: NodeCluster
  readonly #rules: NodeRules
  /** The events of each entry, as first reported by any node. */
  readonly #told = new Map<number, string>()
  /** How far each node's events have been read. */
  readonly #places = new Map<string, Place>()
  readonly #snapshots = new Map<number, string>()

  constructor(cluster: NodeCluster, rules: NodeRules) {
    this.#cluster = cluster
    this.#rules = rules
  }

  look(): void {
    for (const host of this.#cluster.hosts) if (host.running) this.#read(host, host.running)
  }

  #read({ id, life }: NodeHost, { node }: Running): void {
    const known = this.#places.get(id)
    const { after } = known?.life === life ? known : { after: { index: 1, n: 0 } }
    const { events, missing, upTo } = node.events.read(after, Infinity)
    this.#places.set(id, { life, after: upTo })
    if (missing !== null) return
    for (let index = after.index; index < upTo.index; index++) {
      const words = wordsOf(events.filter(({ position }) => position.index === index))
      const first = this.#told.get(index)
      if (first === undefined) this.#told.set(index, words)
      else if (first !== words) this.#rules.breaks(`${id} reports for entry ${index}: ${words}; another node: ${first}`)
    }
  }

  /** Takes a snapshot on every node, and compares those at the same entry. */
  readonly compareSnapshots = Effect.suspend(() =>
    Effect.forEach(
      this.#cluster.hosts,
      ({ id, running }) =>
        running === undefined
          ? Effect.void
          : Effect.flatMap(
            Effect.option(running.node.takeSnapshot),
            (taken) => Effect.sync(() => taken._tag === "Some" && this.#compare(id, taken.value))
          ),
      { discard: true }
    )
  )

  #compare(id: string, { checksum, snapshot: { index } }: StoredSnapshot): void {
    const first = this.#snapshots.get(index)
    if (first === undefined) this.#snapshots.set(index, checksum)
    else if (first !== checksum) this.#rules.breaks(`${id} has a diverging snapshot at entry ${index}`)
  }
}

/** Omits the leader of a term, which only nodes that were running at the time know. */
const wordsOf = (events: ReadonlyArray<Numbered>): string =>
  JSON.stringify(events, (key, value) => key === "leaderId" || key === "position" ? undefined : value)
