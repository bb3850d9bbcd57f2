/**
 * The global state of the core harness. It extends `World` with what is needed to decide which disks may be lost, and
 * with the reference state machine.
 */
import type { World } from "../World.ts"
import type { SimMachine } from "./SimMachine.ts"
import type { SimNode } from "./SimNode.ts"

export interface SimWorld extends World {
  readonly nodes: ReadonlyArray<SimNode>
  /** The number of empty nodes that bootstrap the cluster. */
  readonly founders: number
  /** Whether a removal may be in flight, in which case losing a disk as well could cost the quorum. */
  readonly isShrinking: () => boolean
  /** A lock table that has applied the whole history. */
  readonly reference: SimMachine
}
