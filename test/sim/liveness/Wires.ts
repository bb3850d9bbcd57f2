/**
 * The timing of the core harness's connections in liveness mode. As in TCP, the messages of one direction share its
 * bandwidth, and arrive in order.
 */
import { entryBytes } from "../../../src/raft/Entry.ts"
import type { RaftMessage } from "../../../src/raft/RaftMessage.ts"
import type { SimNode } from "../../../src/sim/core/SimNode.ts"
import type { Scheduler } from "../../../src/sim/VirtualTimeScheduler.ts"
import type { LivenessScenario } from "./LivenessScenario.ts"

/** One direction of a link. The times are those of its latest message. */
interface Wire {
  readonly delayMillis: number
  extraDelayMillis: number
  sentAtMillis: number
  arrivesAtMillis: number
}

const headerBytes = 100

export class Wires {
  readonly #wires: ReadonlyArray<ReadonlyArray<Wire>>
  readonly #bytesPerSecond: number
  readonly #scheduler: Scheduler

  constructor({ liveness }: LivenessScenario, scheduler: Scheduler) {
    this.#wires = liveness.roundTripMillis.map((row) =>
      row.map((millis) => ({ delayMillis: 0.1 + millis / 2, extraDelayMillis: 0, sentAtMillis: 0, arrivesAtMillis: 0 }))
    )
    this.#bytesPerSecond = liveness.bytesPerSecond
    this.#scheduler = scheduler
  }

  setExtraDelay(a: number, b: number, millis: number): void {
    this.#wires[a]![b]!.extraDelayMillis = this.#wires[b]![a]!.extraDelayMillis = millis
  }

  enqueue(from: SimNode, to: SimNode, message: RaftMessage): void {
    const wire = this.#wires[from.at]![to.at]!
    const entries = message._tag === "AppendEntries" ? message.entries : []
    const bytes = entries.reduce((sum, entry) => sum + entryBytes(entry), headerBytes)
    wire.sentAtMillis = Math.max(wire.sentAtMillis, this.#scheduler.now) + 1_000 * bytes / this.#bytesPerSecond
    const arrivesAtMillis = wire.sentAtMillis + wire.delayMillis + wire.extraDelayMillis
    wire.arrivesAtMillis = Math.max(wire.arrivesAtMillis + 0.001, arrivesAtMillis)
  }

  /** How long a message takes that is behind all enqueued ones. */
  latency(from: SimNode, to: SimNode): number {
    const { arrivesAtMillis, delayMillis } = this.#wires[from.at]![to.at]!
    return Math.max(delayMillis, arrivesAtMillis - this.#scheduler.now)
  }
}
