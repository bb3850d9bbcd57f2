/**
 * The simulated operator: adds and removes nodes and transfers leadership at random. Each removed node gets an empty
 * disk, with which it may request to rejoin.
 */
import { Event } from "../../raft/Event.ts"
import { isRemoved } from "../../raft/RaftState.ts"
import { hasAllStores, mayLose } from "../DiskLossPolicy.ts"
import type { Rng } from "../Rng.ts"
import type { Scenario } from "../Scenario.ts"
import type { Scheduler } from "../VirtualTimeScheduler.ts"
import type { SimNetwork } from "./SimNetwork.ts"
import type { SimNode } from "./SimNode.ts"
import type { SimWorld } from "./SimWorld.ts"

export class Operator {
  /** Removed nodes that learned of their removal, from the log or from a peer. */
  removals = 0
  #isOver = false
  #removedAt = -Infinity
  readonly #world: SimWorld
  readonly #network: SimNetwork
  readonly #scenario: Scenario
  readonly #scheduler: Scheduler
  readonly #rng: Rng

  constructor(
    context: {
      readonly world: SimWorld
      readonly network: SimNetwork
      readonly scenario: Scenario
      readonly scheduler: Scheduler
      readonly rng: Rng
    }
  ) {
    this.#world = context.world
    this.#network = context.network
    this.#scenario = context.scenario
    this.#scheduler = context.scheduler
    this.#rng = context.rng
  }

  begin(): void {
    if (this.#scenario.changeMillis === 0) return
    this.#scheduler.after(this.#scenario.changeMillis * (0.5 + this.#rng.next()), () => {
      if (this.#isOver) return
      const event = this.#change()
      for (const node of this.#world.nodes) if (node.isLeader) node.offer(event)
      this.begin()
    })
  }

  /** Stops membership changes. From now on, every node that requests to join must be admitted. */
  end(): void {
    this.#isOver = true
  }

  /** Called after each node step. If the node has learned that it was removed, schedules its shutdown. */
  turned({ id, incarnation, state }: SimNode): void {
    if (!state || !isRemoved(state)) return
    this.#scheduler.after(this.#rng.next(), () => {
      const node = this.#world.nodes.find((other) => other.id === id)
      if (node?.incarnation === incarnation) this.removed(node)
    })
  }

  /** Restarts a removed node with an empty disk, provided that the cluster can tolerate losing the node's old disk. */
  removed(node: SimNode): void {
    if (!node.isUp || !mayLose(this.#world, node)) return
    this.removals += 1
    node.wipe()
    node.members = []
    node.requestsJoin = this.#isOver || this.#rng.chance(0.7)
    this.#network.crashed(node)
    this.#scheduler.after(this.#rng.between(1, this.#scenario.restartMillisMax), () => node.start())
  }

  /** Whether a member removal was requested in the last second. A paused leader may not have received it yet. */
  isRemoving(): boolean {
    return this.#scheduler.now < this.#removedAt + 1000
  }

  #change(): Event {
    const { id: nodeId } = this.#rng.pick(this.#world.nodes)
    switch (this.#rng.pick(["add", "remove", "remove", "transfer"] as const)) {
      case "add":
        return Event.ChangeRequested({ change: { _tag: "AddLearner", nodeId, raft: `${nodeId}:9081` } })
      case "remove":
        // If a disk is already lost, removing another node could cost the quorum.
        if (!hasAllStores(this.#world, nodeId)) return Event.TransferRequested({ to: nodeId })
        this.#removedAt = this.#scheduler.now
        return Event.ChangeRequested({ change: { _tag: "Remove", nodeId } })
      case "transfer":
        return Event.TransferRequested({ to: this.#rng.chance(0.3) ? null : nodeId })
    }
  }
}
