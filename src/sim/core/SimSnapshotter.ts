/**
 * Takes periodic snapshots of a simulated node. The write takes time, during which the node keeps applying entries.
 */
import { snapshotAt } from "../../raft/Compaction.ts"
import { LogIndex } from "../../raft/Entry.ts"
import { Event } from "../../raft/Event.ts"
import type { RaftState } from "../../raft/RaftState.ts"
import type { Rng } from "../Rng.ts"
import type { Stored } from "./SimDisk.ts"
import type { SimStateMachine } from "./SimStateMachine.ts"

interface Node {
  /** The node's Raft state, or undefined while the node is down. */
  readonly state: RaftState | undefined
  readonly machine: SimStateMachine
  readonly syncMillisMax: number
  readonly offer: (event: Event) => void
}

export class SimSnapshotter {
  readonly #node: Node
  readonly #everyMillis: number
  readonly #rng: Rng
  readonly #later: (millis: number, run: () => void) => void
  /** A completed snapshot that has not been reported to the Raft core yet. */
  #taken: Stored | undefined

  /** Snapshots are disabled if `everyMillis` is 0. The `later` function must drop its callback if the node crashes. */
  constructor(node: Node, everyMillis: number, rng: Rng, later: (millis: number, run: () => void) => void) {
    this.#node = node
    this.#everyMillis = everyMillis
    this.#rng = rng
    this.#later = later
  }

  start(): void {
    this.#taken = undefined
    this.#scheduleNext()
  }

  /** The snapshot that was completed since the last call. */
  next(): Stored | undefined {
    const taken = this.#taken
    this.#taken = undefined
    return taken
  }

  #scheduleNext(): void {
    if (this.#everyMillis > 0) this.#later(this.#everyMillis * (0.5 + this.#rng.next()), () => this.#take())
  }

  #take(): void {
    const { machine, state, syncMillisMax } = this.#node
    if (!state || machine.index <= (state.snapshot?.index ?? 0)) return this.#scheduleNext()
    const snapshot = snapshotAt(state, LogIndex.make(machine.index))
    const finish = machine.beginImage()
    this.#later(this.#rng.next() * syncMillisMax * 4, () => {
      this.#taken = { snapshot, image: finish() }
      this.#node.offer(Event.SnapshotTaken({ snapshot }))
      this.#scheduleNext()
    })
  }
}
