/**
 * The global state of the Raft core simulation. It extends `World` with a reference state machine, and with the data
 * needed to decide which disks may be wiped.
 */
import type { World } from "../World.ts"
import type { SimNode } from "./SimNode.ts"
import type { SimStateMachine } from "./SimStateMachine.ts"

export interface SimWorld extends World {
  readonly nodes: ReadonlyArray<SimNode>
  /** The number of empty nodes that bootstrap the cluster. */
  readonly initialVoters: number
  /** Whether a member removal may be in flight. Wiping a disk at the same time could lose the quorum. */
  readonly isShrinking: () => boolean
  /** The reference state machine: a lock table that has applied every committed entry in order. */
  readonly reference: SimStateMachine
}
