/**
 * The simulated operator: removes nodes and transfers leadership at random, through any node. It never requests a
 * change that could leave too few disks for a quorum.
 */
import { Effect } from "effect"
import { pickAt } from "../../../src/sim/FaultSchedule.ts"
import type { Rng } from "../../../src/sim/Rng.ts"
import type { AdminRequest } from "../../../src/transport/AdminRequest.ts"
import type { NodeCluster } from "./NodeCluster.ts"
import type { NodeHost } from "./NodeHost.ts"
import type { NodeScenario } from "./NodeScenario.ts"
import type { NodeStats } from "./NodeStats.ts"

export class NodeOperator {
  readonly #cluster: NodeCluster
  readonly #scenario: NodeScenario
  readonly #stats: NodeStats
  readonly #rng: Rng
  #waitMillis: number

  constructor(cluster: NodeCluster, scenario: NodeScenario, stats: NodeStats, rng: Rng) {
    this.#cluster = cluster
    this.#scenario = scenario
    this.#stats = stats
    this.#rng = rng
    this.#waitMillis = scenario.changeMillis
  }

  /** Advances the operator's timer by `millis`. */
  advance(millis: number): Effect.Effect<void> {
    const { changeMillis } = this.#scenario
    this.#waitMillis -= millis
    if (changeMillis === 0 || this.#cluster.isOver || this.#waitMillis > 0) return Effect.void
    this.#waitMillis = changeMillis * (0.5 + this.#rng.next())
    const { hosts, up } = this.#cluster
    if (up.length === 0) return Effect.void
    const target = pickAt(up, this.#rng.next())
    const request = this.#drawRequest(pickAt(hosts, this.#rng.next()))
    const isRemoval = request._tag === "Change"
    if (isRemoval) this.#cluster.removing(false)
    const done = Effect.tap(target.node.administer(request), ({ _tag }) =>
      Effect.sync(() => {
        if (_tag === "Done") this.#stats.changes += 1
      }))
    const over = Effect.sync(() => {
      if (isRemoval) this.#cluster.removing(true)
    })
    // If the node crashes, the request may never complete.
    return this.#cluster.background(
      Effect.andThen(Effect.ignoreCause(Effect.timeoutOption(done, responseMillisMax)), over)
    )
  }

  #drawRequest(host: NodeHost): AdminRequest {
    const isTransfer = this.#rng.chance(0.4)
    const { id: nodeId } = host
    // If a disk is already lost, removing another node could cost the quorum.
    if (isTransfer || !this.#cluster.mayRemove(host)) {
      return { _tag: "Transfer", to: this.#rng.chance(0.3) ? null : nodeId }
    }
    return { _tag: "Change", change: { _tag: "Remove", nodeId } }
  }
}

const responseMillisMax = 10_000
