/**
 * Checks that all nodes emit the same events with the same IDs, and take byte-identical snapshots at the same entry. A
 * watcher can therefore switch nodes, and clients cannot observe whether a node's state came from the log or a
 * snapshot.
 */
import { Effect } from "effect"
import type { Position, PositionedEvent } from "../../../src/node/EventLog.ts"
import type { StoredSnapshot } from "../../../src/storage/SnapshotStore.ts"
import type { NodeCluster } from "./NodeCluster.ts"
import type { NodeHost, Running } from "./NodeHost.ts"
import type { ViolationLog } from "./ViolationLog.ts"

interface Cursor {
  readonly incarnation: number
  readonly after: Position
}

export class ReplicaAgreement {
  readonly #cluster: NodeCluster
  readonly #violations: ViolationLog
  /** The events of each entry, as first reported by any node. */
  readonly #reported = new Map<number, string>()
  /** How far each node's events have been read. */
  readonly #cursors = new Map<string, Cursor>()
  readonly #snapshots = new Map<number, string>()

  constructor(cluster: NodeCluster, violations: ViolationLog) {
    this.#cluster = cluster
    this.#violations = violations
  }

  check(): void {
    for (const host of this.#cluster.hosts) if (host.running) this.#read(host, host.running)
  }

  #read({ id, incarnation }: NodeHost, { node }: Running): void {
    const known = this.#cursors.get(id)
    const { after } = known?.incarnation === incarnation ? known : { after: { index: 1, n: 0 } }
    const { events, missing, upTo } = node.events.read(after, Infinity)
    this.#cursors.set(id, { incarnation, after: upTo })
    if (missing !== null) return
    for (let index = after.index; index < upTo.index; index++) {
      const text = describe(events.filter(({ position }) => position.index === index))
      const first = this.#reported.get(index)
      if (first === undefined) this.#reported.set(index, text)
      else if (first !== text) {
        this.#violations.report(`${id} reports for entry ${index}: ${text}; another node: ${first}`)
      }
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
    else if (first !== checksum) this.#violations.report(`${id} has a diverging snapshot at entry ${index}`)
  }
}

/** Serializes events for comparison. Omits each term's leader, which only nodes that were running at the time know. */
const describe = (events: ReadonlyArray<PositionedEvent>): string =>
  JSON.stringify(events, (key, value) => key === "leaderId" || key === "position" ? undefined : value)
